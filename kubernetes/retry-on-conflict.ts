import { isApiError } from './errors.ts';

/**
 * Repeats a write that lost a race, like client-go's RetryOnConflict. `work` gets the number of the attempt, from 1, and
 * must read the object again. @throws the conflict of the last attempt, or any other error at once.
 */
export async function retryOnConflict<T>(work: (attempt: number) => Promise<T>, maxAttempts = 6): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await work(attempt);
    } catch (error) {
      if (!isApiError(error, 'conflict') || attempt >= maxAttempts) throw error;
    }
  }
}
