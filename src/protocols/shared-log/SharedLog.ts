/**
 * A node of a replicated state machine whose commands are ordered by an external log, such as a database.
 *
 * Guarantee: all nodes apply the same operations in the order of the log, and execute each command of a session exactly
 * once. A read sees every command that was answered before the read began. Both hold if the log keeps its guarantees
 * (`services/consensus/SharedLog`). The log may be slow or unreachable, and may leave the outcome of an append unknown.
 * Model: asynchronous. Messages may be lost, repeated and reordered. Nodes crash and restart. The log survives.
 *
 * ```
 * client:   Propose --> Append --> Appended, applied --> Applied
 *           Read -----> Look ----> Head, applied that far --> Readable
 * others:   News, or a beat --> Read --> Page, applied
 * leader:   SnapshotDue --> SnapshotMade --> Save --> Saved, and the log is compacted
 * ```
 * A node that restarts loads the newest snapshot, and reads the entries after it. The only task of the leader is to
 * make snapshots, so commands do not need one.
 *
 * Source: M. Balakrishnan et al., Virtual Consensus in Delos, OSDI 2020: state machines on a log behind an interface.
 *
 * @since 0.2.0
 */
import type { Protocol } from "../../core/Protocol.js"
import { advance, isAwaited } from "./Applying.js"
import type { Draft, Out } from "./Node.js"
import { ask, copy, look, refuse } from "./Node.js"
import { onRequest } from "./Requests.js"
import type { Config, Message, Rules, SharedLog, State } from "./Types.js"

/**
 * The rules as published.
 *
 * @since 0.2.0
 * @category constants
 */
export const published: Rules = {
  continues: (previous, applied) => previous <= applied,
  readIndex: (head) => head
}

/**
 * Adds the defaults to a configuration. Throws a `RangeError` that names an invalid option.
 *
 * @since 0.2.0
 * @category constructors
 */
export const config = <S, C, R>(
  options: Partial<Config<S, C, R>> & Pick<Config<S, C, R>, "log" | "machine">
): Config<S, C, R> => {
  const whole: Config<S, C, R> = {
    beatInterval: 1_000,
    patience: 10,
    maxAppends: 2,
    maxEntries: 512,
    maxBytes: 1_048_576,
    snapshotEvery: 4_096,
    snapshotBytes: 8_388_608,
    maxSessions: 1_024,
    maxReplies: 4_096,
    sizeOf: () => 128,
    rules: published,
    ...options
  }
  for (const name of positive) {
    if (!(whole[name] >= 1)) throw new RangeError(`shared log: ${name} must be at least 1, got ${whole[name]}`)
  }
  return whole
}

const positive = [
  "beatInterval",
  "patience",
  "maxAppends",
  "maxEntries",
  "maxBytes",
  "snapshotEvery",
  "snapshotBytes",
  "maxSessions",
  "maxReplies"
] as const

/**
 * Returns the protocol of a node. The node `config.log` must keep the log.
 *
 * @since 0.2.0
 * @category constructors
 */
export const protocol = <S, C, R>(config: Config<S, C, R>): Protocol<SharedLog<S, C, R>> => ({
  name: "shared-log",
  durable: { empty: 0, fold: (lives) => lives + 1 },
  start: ({ id }, lives, out) => {
    out.persist({ _tag: "Life" })
    out.setTimer("beat", config.beatInterval)
    const draft: Draft<S, C, R> = {
      self: id,
      life: lives + 1,
      asked: 0,
      beat: 0,
      isLoaded: false,
      isConnected: false,
      applied: 0,
      known: 0,
      machine: config.machine.initial,
      sessions: [],
      forming: [],
      appends: [],
      ahead: [],
      asking: [],
      looks: [],
      reads: [],
      fetching: undefined,
      leader: undefined,
      term: 0,
      snapshot: { index: 0, bytes: 0 },
      since: { entries: 0, bytes: 0 },
      due: undefined,
      arrived: undefined,
      saving: undefined
    }
    fetch(config, draft, out)
    return draft
  },
  onMessage: (state, from, message, out) => {
    if (from !== config.log) return state
    if ("ticket" in message) {
      return message.ticket.life === state.life
        ? onAnswer(config, state, message.ticket.id, message, out) :
        state
    }
    if (message._tag === "Led") {
      if (message.term < state.term) return state
      return { ...state, leader: message.leader, term: message.term }
    }
    if (message.position <= state.known) return state
    const draft = copy(state)
    draft.known = message.position
    fetch(config, draft, out)
    return draft
  },
  onRequest: (state, id, request, out) => onRequest(config, state, id, request, out),
  onTimer: (state, timer, out) => {
    const draft = copy(state)
    if (timer === "flush") {
      flush(config, draft, out)
      return draft
    }
    out.setTimer("beat", config.beatInterval)
    draft.beat++
    giveUp(config, draft, out)
    if (draft.fetching === undefined && draft.arrived === undefined) look(config, draft, out)
    flush(config, draft, out)
    return draft
  }
})

/** Handles an answer of the log to a request that this node has sent since its start. */
const onAnswer = <S, C, R>(
  config: Config<S, C, R>,
  state: State<S, C, R>,
  id: number,
  message: Exclude<Message<C>, { readonly _tag: "Led" | "News" }>,
  out: Out<S, C, R>
): State<S, C, R> => {
  const draft = copy(state)
  draft.isConnected = message._tag !== "Failed"
  switch (message._tag) {
    case "Appended": {
      const append = state.appends.find((open) => open.id === id)
      if (append === undefined) return state
      const { positions, previous } = message
      draft.appends = state.appends.filter((open) => open !== append)
      draft.ahead = [...state.ahead, { previous, positions, waiting: append.waiting }]
      draft.known = Math.max(state.known, positions.at(-1) ?? 0)
      advance(config, draft, [], draft.applied, out)
      break
    }
    case "Head": {
      const look = state.looks.find((open) => open.id === id)
      if (look === undefined) return state
      const index = config.rules.readIndex(message.position, state.applied)
      draft.looks = state.looks.filter((open) => open !== look)
      draft.reads = [...state.reads, ...look.reads.map((id) => ({ id, index }))]
      draft.known = Math.max(state.known, message.position)
      advance(config, draft, [], draft.applied, out)
      break
    }
    case "Page":
      if (state.fetching?.id !== id) return state
      draft.fetching = undefined
      if (message.after <= state.applied) advance(config, draft, message.entries, message.through, out)
      // this node had no news of these entries, so it may lack news of later ones too
      if (message.through > state.known) look(config, draft, out)
      draft.known = Math.max(state.known, message.through)
      break
    case "Compacted":
      if (state.fetching?.id !== id) return state
      draft.fetching = undefined
      draft.isLoaded = false
      break
    case "Loaded":
      if (state.fetching?.id !== id) return state
      draft.fetching = undefined
      if (isAwaited(config, draft, message.snapshot, out)) break
      draft.isLoaded = true
      look(config, draft, out)
      break
    case "Saved": {
      const { saving } = state
      if (saving?.id !== id) return state
      draft.saving = undefined
      draft.snapshot = { index: saving.index, bytes: saving.bytes }
      for (const asker of saving.askers) out.reply(asker, { _tag: "SnapshotKept" })
      out.emit({ _tag: "SnapshotTaken", index: saving.index, bytes: saving.bytes })
      break
    }
    case "Failed":
      if (state.fetching?.id === id) draft.fetching = undefined // the next beat asks again
      refuse(draft, (open) => open.id === id, message.isUnknown, out)
      return draft
    default: // requests, which only the log receives
      return state
  }
  fetch(config, draft, out)
  flush(config, draft, out)
  return draft
}

/** Gives up the requests that have waited too long. They or their answers may be lost. */
const giveUp = <S, C, R>({ patience }: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  const isLate = ({ since }: { readonly since: number }) => draft.beat - since >= patience
  if (draft.fetching !== undefined && isLate(draft.fetching)) draft.fetching = undefined
  refuse(draft, isLate, true, out)
}

/** Requests what this node lacks, unless a request for it is open. */
const fetch = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  if (draft.fetching !== undefined || draft.arrived !== undefined) return
  if (!draft.isLoaded || draft.known > draft.applied) look(config, draft, out)
}

/** Sends the operations and reads that clients have requested in this batch. */
const flush = <S, C, R>(config: Config<S, C, R>, draft: Draft<S, C, R>, out: Out<S, C, R>): void => {
  while (draft.forming.length > 0 && draft.appends.length < config.maxAppends) {
    const { id, since } = ask(draft)
    const waiting = draft.forming.slice(0, countOf(config, draft.forming))
    draft.forming = draft.forming.slice(waiting.length)
    draft.appends = [...draft.appends, { id, since, waiting }]
    const operations = waiting.map(({ operation }) => operation)
    out.send(config.log, { _tag: "Append", ticket: { life: draft.life, id }, operations })
  }
  if (draft.asking.length === 0) return
  const { id, since } = ask(draft)
  draft.looks = [...draft.looks, { id, since, reads: draft.asking }]
  draft.asking = []
  out.send(config.log, { _tag: "Look", ticket: { life: draft.life, id } })
}

/** Returns the number of operations for the next append, which is at least one. */
const countOf = <S, C, R>({ maxBytes, maxEntries, sizeOf }: Config<S, C, R>, forming: Draft<S, C, R>["forming"]) => {
  let bytes = 0
  let count = 0
  for (const { operation } of forming) {
    bytes += operation._tag === "Command" ? sizeOf(operation.command) : 0
    if (count > 0 && (count === maxEntries || bytes > maxBytes)) break
    count++
  }
  return count
}
