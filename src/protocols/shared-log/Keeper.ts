/**
 * The log as one more node, so that the simulator and the checker see the whole system. In production, a database or
 * another engine keeps the log with the same guarantees (`services/consensus/SharedLog`).
 *
 * If the network repeats an append, this node writes it twice. Engines do not, but sessions must not depend on that.
 * Random choices decide whether positions have gaps, and whether the answer to an append has the position before it.
 *
 * @since 0.2.0
 */
import type { NodeId } from "../../core/NodeId.js"
import type { Protocol, Types } from "../../core/Protocol.js"
import type { Config, Entry, Message, SharedLog } from "./Types.js"

/**
 * The content of the log. `floor` is the position up to which entries were removed.
 *
 * @since 0.2.0
 * @category models
 */
export interface Ledger<C> {
  readonly entries: ReadonlyArray<Entry<C>>
  readonly head: number
  readonly floor: number
  readonly snapshot: { readonly index: number; readonly data: Uint8Array } | undefined
  readonly term: number
}

/**
 * The records that the log writes to its disk.
 *
 * @since 0.2.0
 * @category models
 */
export type Kept<C> =
  | { readonly _tag: "Kept"; readonly entries: ReadonlyArray<Entry<C>> }
  | { readonly _tag: "Saved"; readonly index: number; readonly data: Uint8Array; readonly compactTo: number }
  | { readonly _tag: "Term"; readonly term: number }

/**
 * The state of the log. `applied` is the end of the log, and `machine` never changes: tools expect both at every node.
 *
 * @since 0.2.0
 * @category models
 */
export interface KeeperState<S, C> {
  readonly applied: number
  readonly machine: S
  readonly ledger: Ledger<C>
  readonly nodes: ReadonlyArray<NodeId>
  readonly beat: number
  /** The last beat in which each node sent a message. */
  readonly heard: ReadonlyArray<readonly [node: NodeId, beat: number]>
  readonly leader: NodeId | undefined
}

/**
 * The types of a system of nodes with their log.
 *
 * @since 0.2.0
 * @category models
 */
export type Whole<S, C, R> = Types<
  Omit<SharedLog<S, C, R>, "durable" | "record" | "state"> & {
    readonly state: SharedLog<S, C, R>["state"] | KeeperState<S, C>
    readonly record: SharedLog<S, C, R>["record"] | Kept<C>
    readonly durable: number | Ledger<C>
  }
>

/**
 * Whether a state is that of the log, and not that of another node.
 *
 * @since 0.2.0
 * @category guards
 */
export const isKeeper = <S, C>(state: object): state is KeeperState<S, C> => "ledger" in state

/** The number of beats after which a silent leader is replaced. */
const patience = 4

/** The number of entries in a page. It is small, so that pages end in the middle of appends. */
const pageEntries = 4

/** The protocol of the log. `elects`: the log names a leader, and tells all nodes when it has grown. */
const keeper = <S, C, R>(config: Config<S, C, R>, elects: boolean): Protocol<KeeperTypes<S, C, R>> => ({
  name: "the log",
  durable: { empty: { entries: [], head: 0, floor: 0, snapshot: undefined, term: 0 }, fold },
  start: ({ id, nodes }, ledger, out) => {
    if (elects) out.setTimer("beat", config.beatInterval)
    const others = nodes.filter((node) => node !== id)
    const { initial: machine } = config.machine
    return { applied: ledger.head, machine, ledger, nodes: others, beat: 0, heard: [], leader: undefined }
  },
  onRequest: (state, id, _request, out) => {
    out.reply(id, { _tag: "NotLeader", leader: undefined })
    return state
  },
  onMessage: (state, from, message, out) => {
    const next = elects
      ? { ...state, heard: [...state.heard.filter(([node]) => node !== from), [from, state.beat] as const] }
      : state
    const write = (record: Kept<C>): KeeperState<S, C> => {
      out.persist(record)
      const ledger = fold(state.ledger, record)
      return { ...next, ledger, applied: ledger.head }
    }
    const { ledger } = state
    switch (message._tag) {
      case "Append": {
        const first = ledger.head + 1 + out.choose(2, "gap")
        const entries = message.operations.map((operation, i) => ({ position: first + i, operation }))
        const positions = entries.map(({ position }) => position)
        const previous = out.choose(2, "previous") === 0 ? ledger.head : undefined
        const written = write({ _tag: "Kept", entries })
        out.send(from, { _tag: "Appended", ticket: message.ticket, positions, previous })
        for (const node of state.nodes) {
          if (elects && node !== from) out.send(node, { _tag: "News", position: written.ledger.head })
        }
        return written
      }
      case "Look":
        out.send(from, { _tag: "Head", ticket: message.ticket, position: ledger.head })
        return next
      case "Read":
        out.send(from, pageOf(ledger, message))
        return next
      case "Load":
        out.send(from, { _tag: "Loaded", ticket: message.ticket, snapshot: ledger.snapshot })
        return next
      case "Save": {
        const { compactTo, data, index, ticket } = message
        const isNewer = index > (ledger.snapshot?.index ?? 0)
        const saved = isNewer ? write({ _tag: "Saved", index, data, compactTo }) : next
        out.send(from, { _tag: "Saved", ticket })
        return saved
      }
      default:
        return state
    }
  },
  onTimer: (state, _timer, out) => {
    out.setTimer("beat", config.beatInterval)
    const beat = state.beat + 1
    const present = state.heard.filter(([, at]) => beat - at < patience).map(([node]) => node)
    const leader = present.find((node) => node === state.leader) ?? present[0]
    const term = state.ledger.term + (leader === state.leader ? 0 : 1)
    if (term > state.ledger.term) out.persist({ _tag: "Term", term })
    for (const node of state.nodes) out.send(node, { _tag: "Led", leader, term })
    return { ...state, beat, leader, ledger: { ...state.ledger, term } }
  }
})

type KeeperTypes<S, C, R> = Types<
  Omit<SharedLog<S, C, R>, "durable" | "record" | "state"> & {
    readonly state: KeeperState<S, C>
    readonly record: Kept<C>
    readonly durable: Ledger<C>
  }
>

const fold = <C>(ledger: Ledger<C>, record: Kept<C>): Ledger<C> => {
  switch (record._tag) {
    case "Kept": // an append is never empty
      return { ...ledger, entries: [...ledger.entries, ...record.entries], head: record.entries.at(-1)!.position }
    case "Saved": {
      const floor = Math.max(ledger.floor, record.compactTo)
      const entries = ledger.entries.filter(({ position }) => position > floor)
      return { ...ledger, entries, floor, snapshot: { index: record.index, data: record.data } }
    }
    case "Term":
      return { ...ledger, term: record.term }
  }
}

const pageOf = <C>(
  { entries, floor, head }: Ledger<C>,
  { after, ticket }: Extract<Message<C>, { readonly _tag: "Read" }>
): Message<C> => {
  if (after < floor) return { _tag: "Compacted", ticket }
  const rest = entries.filter(({ position }) => position > after)
  const page = rest.slice(0, pageEntries)
  // a page that is shorter than the rest has entries
  const through = page.length < rest.length ? page.at(-1)!.position : Math.max(after, head)
  return { _tag: "Page", ticket, after, entries: page, through }
}

/**
 * Returns the protocol of each node in a simulated system: the node `config.log` is the log, and the others run `node`.
 * `elects` says whether the log also names the leader, and tells all nodes when it has grown.
 *
 * @since 0.2.0
 * @category constructors
 */
export const together = <S, C, R>(
  config: Config<S, C, R>,
  node: Protocol<SharedLog<S, C, R>>,
  elects: boolean
): (id: NodeId) => Protocol<Whole<S, C, R>> => {
  // each node receives only its own states and records
  const kept = keeper(config, elects) as unknown as Protocol<Whole<S, C, R>>
  const member = node as unknown as Protocol<Whole<S, C, R>>
  return (id) => id === config.log ? kept : member
}
