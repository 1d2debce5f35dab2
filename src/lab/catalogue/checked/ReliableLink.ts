/**
 * The production protocol of reliable links, below a protocol that only counts: the first node sends 0, 1, 2 ... to
 * each other node at once, and each node announces the numbers that it receives.
 *
 * The network is a set. It reorders messages, repeats them forever, and may lose them. With a disk, any node may crash
 * and restart.
 */
import * as NodeIds from "../../../core/NodeId.js"
import type { Protocol, Types, Vocabulary } from "../../../core/Protocol.js"
import { recoverable, resume } from "../../../protocols/reliable-link/Recoverable.js"
import type { Message, Reliable } from "../../../protocols/reliable-link/ReliableLink.js"
import { reliable } from "../../../protocols/reliable-link/ReliableLink.js"
import type { Entry, Parameter, ValuesOf } from "../../model/Entry.js"
import { whole } from "../../model/Entry.js"
import { ofSystems } from "../../model/Fairness.js"
import * as NetworkModels from "../../model/NetworkModel.js"
import type { System, SystemModel } from "../../model/SystemModel.js"
import { makeSystem } from "../internal/models.js"
import * as Observer from "../packs/Observer.js"

/** The state is how much was heard, which is what a disk keeps of it. */
type Counting = Types<{ state: number; message: number; event: number }>

const counting = (messages: number): Protocol<Counting> => ({
  name: "counting",
  start: (self, _, out) => {
    const [first, ...others] = self.nodes
    if (self.id === first) {
      for (const to of others) for (let number = 0; number < messages; number++) out.send(to, number)
    }
    return 0
  },
  onMessage: (heard, _, number, out) => {
    out.emit(number)
    return heard + 1
  }
})

const mutants = {
  "deliver-copies": "a repeated message is delivered again",
  "skip-gaps": "a message that arrives early is delivered, and the messages that it overtook are not",
  "send-once": "a message without an acknowledgement is not sent again",
  "forget-numbers": "a receiver that restarts counts from 0 again"
} as const

type Mutant = keyof typeof mutants

const planted = (link: Protocol<Reliable<Counting>>, mutant: Mutant | undefined): Protocol<Reliable<Counting>> => {
  const expecting = (isTaken: (number: number, expected: number) => boolean): Protocol<Reliable<Counting>> => ({
    ...link,
    onMessage: (state, from, message, out) => {
      const isWrong = message._tag === "Data" && isTaken(message.number, state.expected.get(from) ?? 0)
      const expected = isWrong ? new Map(state.expected).set(from, message.number) : state.expected
      return link.onMessage(isWrong ? { ...state, expected } : state, from, message, out)
    }
  })
  switch (mutant) {
    case "deliver-copies":
      return expecting((number, expected) => number < expected)
    case "skip-gaps":
      return expecting((number, expected) => number > expected)
    case "send-once":
      return { ...link, onTimer: (state) => state }
    case "forget-numbers":
    case undefined:
      return link
  }
}

interface Shape {
  readonly nodes: number
  readonly messages: number
  readonly drops: number
  readonly crashes: number
}

/** What is common to the vocabularies with and without a disk. */
type Speaks = Vocabulary & { readonly message: Message<number>; readonly event: number }

const model = <P extends Speaks>(
  protocol: Protocol<P>,
  { crashes, drops, messages, nodes: count }: Shape
): SystemModel<P, Observer.Told<number>> => {
  type State = System<P, Observer.Told<number>>
  const nodes = Array.from({ length: count }, (_, i) => NodeIds.make(`n${i + 1}`))
  const receivers = nodes.slice(1)
  const heard = ({ history }: State, node: string): ReadonlyArray<number> => Observer.by(history, node)
  const hasAll = (state: State): boolean => receivers.every((node) => heard(state, node).length === messages)
  return makeSystem<P, Observer.Told<number>>({
    name: "reliable link",
    nodes,
    protocol,
    network: NetworkModels.set({ lossy: drops > 0 }),
    faults: { drops, crashes, restarts: crashes },
    fairness: { ...ofSystems, restarts: "weak" },
    history: Observer.told((number: number) => number),
    properties: [
      {
        name: "once and in order",
        kind: "always",
        holds: (state) => receivers.every((node) => heard(state, node).every((number, at) => number === at))
      },
      {
        name: "what is missing is under way, or will be sent",
        kind: "always",
        holds: (state) => {
          const { endOfBatch = [], timers, up } = state.nodes[0]!
          const isUnderWay = (node: string): boolean =>
            state.network.some(({ message, to }) =>
              to === node && message._tag === "Data" && message.number === heard(state, node).length
            )
          return !up || timers.length + (endOfBatch?.length ?? 0) > 0 ||
            receivers.every((node) => heard(state, node).length >= messages || isUnderWay(node))
        }
      },
      { name: "all arrive", kind: "eventually", holds: hasAll },
      { name: "all can arrive", kind: "sometimes", holds: hasAll }
    ]
  })
}

const parameters = {
  nodes: whole("number of nodes: one sender, and receivers", 2, 2, 4),
  messages: whole("number of messages to each receiver", 3, 1, 6),
  window: whole("maximum number of messages without an acknowledgement", 2, 1, 6),
  drops: whole("maximum number of lost messages", 2, 0, 6),
  crashes: whole("maximum number of crashes; crashed nodes restart with their disks", 0, 0, 3)
} satisfies { readonly [name: string]: Parameter }

/** For the catalogue. */
export const reliableLinkEntry: Entry = {
  name: "reliable-link",
  summary: "the reliable link over a network that loses, repeats and reorders",
  elsewhere: "the code that runs in production",
  parameters,
  mutants,
  bounds: { "forget-numbers": { crashes: 1, drops: 0 } },
  build: (values, mutant, reader) => {
    const given = values as ValuesOf<typeof parameters> // held by the catalogue
    const link = planted(reliable(counting(given.messages), { window: given.window }), mutant as Mutant | undefined)
    if (given.crashes === 0 || mutant === "forget-numbers") return reader.system(model(link, given))
    return reader.system(model(recoverable(link, resume), given))
  }
}
