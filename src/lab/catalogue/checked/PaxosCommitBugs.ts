/** Planted bugs of Paxos Commit. Each breaks one rule from outside, without a change of the production code. */
import type { Protocol } from "../../../core/Protocol.js"
import * as Durable from "../../../protocols/paxos-commit/Durable.js"
import type { Message, State, Words } from "../../../protocols/paxos-commit/Words.js"

/** The broken rules by name. The checker finds each of them. */
export const mutants = {
  "own-wish": "a leader proposes an abort, even if a commit may have been chosen",
  "silence-is-yes": "a leader counts a missing vote as a yes",
  "counts-twice": "a leader counts every answer of an acceptor as two",
  "coordinator-decides": "the coordinator aborts alone when votes are late, as in two-phase commit",
  "nobody-leads": "acceptors leave a transaction to its coordinator",
  "part-is-whole": "a leader that knows only one participant takes its yes for the votes of all",
  "forget-promise": "a participant's yes is not on its disk",
  "forget-acceptance": "promises and accepted values of an acceptor are not on its disk"
} as const

/** Bugs that need more than one crash to show. The simulator finds them. */
export const rare = {
  "forget-abort": "that a participant aborted is not on its disk"
} as const

export type Mutant = keyof typeof mutants | keyof typeof rare

/** Whether a value is the name of a planted bug. */
export const isMutant = (name: unknown): name is Mutant =>
  typeof name === "string" && (Object.hasOwn(mutants, name) || Object.hasOwn(rare, name))

type Node = Protocol<Words>

const hearing = (protocol: Node, hear: (message: Message, state: State) => Message): Node => ({
  ...protocol,
  onMessage: (state, from, message, out) => protocol.onMessage(state, from, hear(message, state), out)
})

const forgetting = (protocol: Node, forgets: (record: Durable.Record) => boolean): Node => ({
  ...protocol,
  durable: {
    empty: Durable.empty,
    fold: (durable, record) => forgets(record) ? durable : Durable.fold(durable, record)
  }
})

/**
 * Returns the protocol with the bug.
 *
 * @internal
 */
export const planted = (protocol: Node, mutant: Mutant | undefined): Node => {
  switch (mutant) {
    case undefined:
      return protocol
    case "own-wish":
      return hearing(
        protocol,
        (message) => message._tag === "Promise" ? { ...message, yes: [], accepted: undefined } : message
      )
    case "silence-is-yes":
      return hearing(protocol, (message, { open }) =>
        message._tag === "Promise"
          ? { ...message, yes: open.get(message.transaction)?.roster.participants ?? [] }
          : message)
    case "counts-twice":
      return {
        ...protocol,
        onMessage: (state, from, message, out) => {
          const once = protocol.onMessage(state, from, message, out)
          const other = state.self.nodes.find((node) => node !== from)
          return other !== undefined && (message._tag === "Promise" || message._tag === "Accepted")
            ? protocol.onMessage(once, other, message, out)
            : once
        }
      }
    case "coordinator-decides":
      return {
        ...protocol,
        onTimer: (state, timer, out) => {
          const [name, transaction] = timer
          const open = state.open.get(transaction)
          return name === "lead" && open?.lead?._tag === "Proposing" && open.lead.ballot.round === 0
            ? protocol.onMessage(state, open.roster.participants[0]!, { _tag: "Refuse", transaction }, out)
            : protocol.onTimer!(state, timer, out)
        }
      }
    case "nobody-leads":
      return {
        ...protocol,
        onTimer: (state, timer, out) =>
          timer[0] === "lead" && state.open.get(timer[1])?.roster.coordinator !== state.self.id
            ? state
            : protocol.onTimer!(state, timer, out)
      }
    case "part-is-whole":
      return {
        ...protocol,
        onMessage: (state, from, message, out) => {
          const open = state.open.get(message.transaction)
          if (message._tag !== "Promise" || open?.roster.isPartial !== true) {
            return protocol.onMessage(state, from, message, out)
          }
          const whole = { ...open, roster: { ...open.roster, isPartial: undefined } }
          return protocol.onMessage({ ...state, open: state.open.set(message.transaction, whole) }, from, message, out)
        }
      }
    case "forget-promise":
      return forgetting(protocol, ({ _tag }) => _tag === "Prepared")
    case "forget-abort":
      return forgetting(
        protocol,
        (record) => record._tag === "Outcome" && record.decision === "abort" && !record.isOver
      )
    case "forget-acceptance":
      return forgetting(protocol, ({ _tag }) => _tag === "Accepted")
  }
}
