/**
 * What all parts of this protocol do: copy the state of a node into a draft, send requests to the log, and answer
 * clients when the log does not answer.
 *
 * @since 0.2.0
 */
import type { Outbox } from "../../core/Protocol.js"
import type { Config, Open, SharedLog, State } from "./Types.js"

/**
 * A state that a handler is building.
 *
 * @since 0.2.0
 * @category models
 */
export type Draft<S, C, R> = { -readonly [K in keyof State<S, C, R>]: State<S, C, R>[K] }

/**
 * @since 0.2.0
 * @category models
 */
export type Out<S, C, R> = Outbox<SharedLog<S, C, R>>

/**
 * Returns a draft that starts as `state`. It is one literal, because object spread takes ten times as long.
 *
 * @internal
 */
export const copy = <S, C, R>(state: State<S, C, R>): Draft<S, C, R> => ({
  self: state.self,
  life: state.life,
  asked: state.asked,
  beat: state.beat,
  isLoaded: state.isLoaded,
  isConnected: state.isConnected,
  applied: state.applied,
  known: state.known,
  machine: state.machine,
  sessions: state.sessions,
  forming: state.forming,
  appends: state.appends,
  ahead: state.ahead,
  asking: state.asking,
  looks: state.looks,
  reads: state.reads,
  fetching: state.fetching,
  leader: state.leader,
  term: state.term,
  snapshot: state.snapshot,
  since: state.since,
  due: state.due,
  arrived: state.arrived,
  saving: state.saving
})

/**
 * Returns a new request to the log, with the next number.
 *
 * @internal
 */
export const ask = <S, C, R>(draft: Draft<S, C, R>): Open => ({ id: ++draft.asked, since: draft.beat })

/**
 * Gives up the requests for which `isOver` is true, and tells the clients that wait for them, so that they can repeat
 * them. `isUnknown`: the log may have carried them out.
 *
 * @internal
 */
export const refuse = <S, C, R>(
  draft: Draft<S, C, R>,
  isOver: (open: Open) => boolean,
  isUnknown: boolean,
  out: Out<S, C, R>
): void => {
  for (const append of draft.appends) {
    if (!isOver(append)) continue
    for (const { id } of append.waiting) {
      out.reply(id, isUnknown ? { _tag: "LeadershipLost" } : { _tag: "NotLeader", leader: undefined })
    }
  }
  for (const look of draft.looks) {
    if (isOver(look)) { for (const id of look.reads) out.reply(id, { _tag: "NotLeader", leader: undefined }) }
  }
  const isOpen = (open: Open): boolean => !isOver(open)
  if (!draft.appends.every(isOpen)) {
    draft.appends = draft.appends.filter(isOpen)
    // clients repeat their commands faster than appends fail, so the copies would pile up during an outage
    for (const { id } of draft.forming) out.reply(id, { _tag: "NotLeader", leader: undefined })
    draft.forming = []
  }
  if (!draft.looks.every(isOpen)) draft.looks = draft.looks.filter(isOpen)
  if (draft.saving === undefined || isOpen(draft.saving)) return
  for (const asker of draft.saving.askers) out.reply(asker, { _tag: "SnapshotUnwanted" })
  draft.saving = undefined
}

/**
 * Requests the entries after the last applied one, or first the snapshot if it was not loaded yet.
 *
 * @internal
 */
export const look = <S, C, R>(
  { log }: Pick<Config<S, C, R>, "log">,
  draft: Draft<S, C, R>,
  out: Out<S, C, R>
): void => {
  const open = ask(draft)
  draft.fetching = open
  const ticket = { life: draft.life, id: open.id }
  out.send(log, draft.isLoaded ? { _tag: "Read", ticket, after: draft.applied } : { _tag: "Load", ticket })
}
