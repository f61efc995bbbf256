/** Runs the `Network` conformance suite, which WebSockets also pass, on the simulated network. */
import t from 'tap';
import { networkConformance } from '../../ports/network-conformance';
import { SimNetwork } from './sim-network';
import { Simulator } from './simulator';

networkConformance(t, () => {
  const simulator = new Simulator('network conformance');
  const network = new SimNetwork(simulator);
  return Promise.resolve({
    server: network.of(simulator.process('server')),
    client: network.of(simulator.process('client')),
    address: 'server:0',
    deadAddress: 'nowhere:1',
    frameBytesMax: undefined,
    until: (what, condition) => simulator.runUntil(what, condition),
    close: () => Promise.resolve(),
  });
});

t.test(
  'a cut delays the frames of a new link, and loses those of an established one',
  async (t) => {
    const simulator = new Simulator('first frame');
    const network = new SimNetwork(simulator);
    const received: number[] = [];
    const handler = {
      onFrame: (frame: Uint8Array) => void received.push(frame[0]!),
      onClose: () => undefined,
    };
    await network.of(simulator.process('server')).listen('server:1', () => handler);
    const onOpen = () => {
      for (const byte of [1, 2]) {
        network.cut('client', 'server');
        link.send(Uint8Array.of(byte));
        network.heal();
      }
      link.send(Uint8Array.of(3));
    };
    const client = network.of(simulator.process('client'));
    const link = client.dial('server:1', 'raft', { ...handler, onOpen });
    await simulator.runUntil('the last frame', () => received.includes(3));
    t.same(received, [1, 3]);
  },
);
