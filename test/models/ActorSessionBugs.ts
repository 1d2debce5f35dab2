/** Planted bugs of the session between actor systems. */
import { requestId } from "../../src/core/Protocol.js"
import type { Session } from "../../src/protocols/actor-session/Session.js"
import type { Content, Out, State } from "../../src/protocols/actor-session/Types.js"

export const mutants = {
  "renew-in-turn": "each side takes a new number when it sees a new one of the other",
  "keep-number": "a side keeps its number when its session ends",
  "watch-once": "a watch or a termination that was lost is not sent again",
  "notify-again": "a watch fires for each `Ended` that arrives",
  "never-probe": "a sender whose credit was lost does not ask for it",
  "credit-on-arrival": "a message returns its credit while it still waits for the mailbox"
} as const

export type Mutant = keyof typeof mutants

export const planted = <C extends Content>(session: Session<C>, mutant: Mutant | undefined): Session<C> => {
  const without = (...tags: ReadonlyArray<string>): Session<C> => ({
    ...session,
    onRequest: (state, id, request, out) =>
      session.onRequest(
        state,
        id,
        request,
        request._tag !== "Repeat" ? out : sending(out, (to, message) => {
          if (!tags.includes(message.frame._tag)) out.send(to, message)
        })
      )
  })
  switch (mutant) {
    case "renew-in-turn":
      return withoutHandshake(session)
    case "keep-number":
      return {
        ...session,
        onRequest: (state, id, request, out) => ({ ...session.onRequest(state, id, request, out), own: state.own })
      }
    case "watch-once":
      return without("Watch", "Ended")
    case "never-probe":
      return without("Probe")
    case "notify-again":
      return {
        ...session,
        onMessage: (state, from, message, out) => {
          const { frame } = message
          const watches = frame._tag === "Ended" ? state.watches.set(String(frame.id), true) : state.watches
          return session.onMessage({ ...state, watches }, from, message, out)
        }
      }
    case "credit-on-arrival":
      return {
        ...session,
        onMessage: (state, from, message, out) => {
          const { frame } = message
          const backlogs = frame._tag === "Probe" ? state.backlogs.delete(String(frame.lane)) : state.backlogs
          return session.onMessage({ ...state, backlogs }, from, message, out)
        }
      }
    case undefined:
      return session
  }
}

/** Stands for the other side's number in a side that sends without knowing it. */
const unknown = -1

/**
 * A side sends at once, accepts any number, and ends its session when it sees another one. It greets a new number with
 * `Ready`.
 */
const withoutHandshake = <C extends Content>(session: Session<C>): Session<C> => {
  const blind = (out: Out<C>): Out<C> =>
    sending(out, (to, message) => out.send(to, { ...message, to: Math.max(0, message.to) }))
  const lose = (state: State<C>, out: Out<C>): State<C> => ({
    ...session.onRequest(state, requestId(0, 0), { _tag: "Lose" }, out),
    theirs: unknown
  })
  return {
    ...session,
    start: (self, last, out) => ({ ...session.start(self, last, out), theirs: unknown }),
    onRequest: (state, id, request, out) =>
      request._tag === "Lose" ? lose(state, out) : session.onRequest(state, id, request, blind(out)),
    onMessage: (state, from, { frame, session: theirs, to }, out) => {
      if (frame._tag === "Over") return frame.session === state.own ? lose(state, out) : state
      if (to !== 0 && to !== state.own) {
        blind(out).send(from, { session: state.own, to: state.theirs, frame: { _tag: "Over", session: theirs } })
        return state
      }
      const isNew = theirs !== state.theirs
      const next = { ...isNew && state.theirs !== unknown ? lose(state, out) : state, theirs }
      if (isNew) out.send(from, { session: next.own, to: theirs, frame: { _tag: "Ready" } })
      return frame._tag === "Hello"
        ? next
        : session.onMessage(next, from, { frame, session: theirs, to: next.own }, out)
    }
  }
}

const sending = <C extends Content>(out: Out<C>, send: Out<C>["send"]): Out<C> =>
  Object.assign(Object.create(out) as Out<C>, { send }) // it inherits the other members
