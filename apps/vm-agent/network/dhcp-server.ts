/** Serves DHCP on the TAP device. The forwarding rules deliver the guest's requests here, and nobody else's. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { log } from '../../agent-common/log.ts';
import { addressBytes, type GuestAddresses } from './addresses.ts';
import { dhcpReply, UNUSED_WORD_OFFSET } from './dhcp-reply.ts';
import { DHCP_CLIENT_PORT, DHCP_SERVER_ADDRESS, DHCP_SERVER_PORT } from './tap.ts';

/** Linux sends to this address on the device that has the source address. The guest's address would stay in the pod. */
const BROADCAST_ADDRESS = '255.255.255.255';
const UDP_PROTOCOL = 17;
const UDP_HEADER_BYTES = 8;

/** Returns a function that stops the server. */
export async function startDhcpServer(addresses: GuestAddresses): Promise<() => Promise<void>> {
  const socket = createSocket('udp4', (request) => {
    // A guest that sends requests and never reads must not fill the agent's memory.
    if (socket.getSendQueueCount() > 0) return;
    const reply = dhcpReply(request, addresses);
    if (reply) socket.send(withValidPartialChecksum(reply), DHCP_CLIENT_PORT, BROADCAST_ADDRESS);
  });
  try {
    await once(socket.bind(DHCP_SERVER_PORT, DHCP_SERVER_ADDRESS), 'listening');
  } catch (error) {
    socket.close();
    throw new Error(`cannot serve DHCP to the guest: ${(error as Error).message}`, { cause: error });
  }
  socket.setBroadcast(true);
  socket.on('error', (error) => log('DHCP server error', { error: error.message }));
  return () => socket[Symbol.asyncDispose]();
}

/**
 * With checksum offload, the kernel writes only the sum of the pseudo-header into the UDP checksum field, and vhost-net
 * delivers it like that. Older versions of dhclient discard such a packet. Node cannot turn the offload off for a
 * socket, so this sets an unused word of the reply to the value that makes that partial sum the correct checksum.
 */
function withValidPartialChecksum(reply: Buffer): Buffer {
  const length = UDP_HEADER_BYTES + reply.length;
  const addresses = Buffer.concat([DHCP_SERVER_ADDRESS, BROADCAST_ADDRESS].map(addressBytes));
  const pseudoHeader = sumOfWords(addresses) + UDP_PROTOCOL + length;
  const header = DHCP_SERVER_PORT + DHCP_CLIENT_PORT + length + pseudoHeader;
  const result = Buffer.from(reply);
  result.writeUInt16BE(0xffff - ((pseudoHeader + header + sumOfWords(reply)) % 0xffff), UNUSED_WORD_OFFSET);
  return result;
}

const sumOfWords = (bytes: Buffer): number =>
  bytes.reduce((sum, byte, index) => sum + (index % 2 === 0 ? byte << 8 : byte), 0);
