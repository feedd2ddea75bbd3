/** The pause between two steps of the agent's loop, which an event can cut short. */
export class PollTimer {
  #isWoken = false;
  #end?: () => void;

  /** During a step, this skips the next pause. */
  wake(): void {
    this.#isWoken = true;
    this.#end?.();
  }

  async wait(ms: number): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, this.#isWoken ? 0 : ms);
      this.#end = (): void => {
        clearTimeout(timer);
        resolve();
      };
    });
    this.#isWoken = false;
  }
}
