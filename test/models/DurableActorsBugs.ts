/** Planted bugs of durable actors. */
import { PersistentMap } from "../../src/core/PersistentMap.js"
import { reply } from "../../src/protocols/durable-actors/Commits.js"
import type { Host } from "../../src/protocols/durable-actors/Host.js"
import { entryOf, withEntry } from "../../src/protocols/durable-actors/Sessions.js"
import type { Step } from "../../src/protocols/durable-actors/Types.js"
import type { Code, Value } from "./DurableActorsSystem.js"

export const mutants = {
  "no-fence": "the store accepts the commit of a former owner",
  "answer-early": "the answer of a step leaves before its commit",
  "unconfirmed-read": "a step that changes nothing is answered without the store",
  "deliver-copies": "an owner does not remove the duplicate of a call that it has answered",
  "no-receipts": "a new owner does not load the receipts of its predecessor",
  "no-tombstones": "an owner executes a late first attempt of a session that it has forgotten",
  "earlier-epoch": "a caller accepts the answer of an earlier epoch",
  "any-order": "a send is handled before the one that it follows",
  "no-outbox": "a new owner does not load the sends of its predecessor",
  "no-expulsion": "no round counts as a heartbeat, so a dead owner keeps its partitions"
} as const

export type Mutant = keyof typeof mutants

export const planted = (code: Code, mutant: Mutant | undefined): Code => {
  const withHost = (change: (host: Host<Value>) => Partial<Host<Value>>): Code => ({
    ...code,
    host: (name) => ({ ...code.host(name), ...change(code.host(name)) })
  })
  const answering = (isEarly: (step: Step<Value>) => boolean): Code =>
    withHost((host) => ({
      onRequest: (state, id, request, out) => {
        if (request._tag === "Step" && request.answer !== undefined && isEarly(request)) {
          reply(request.answer.delivery, "Done", request.answer.outcome, out)
        }
        return host.onRequest(state, id, request, out)
      }
    }))
  const without = (table: string): Code =>
    withHost((host) => ({
      onMessage: (state, from, message, out) => {
        if (message._tag !== "Loaded") return host.onMessage(state, from, message, out)
        return host.onMessage(state, from, { ...message, rows: message.rows.filter((row) => row.table !== table) }, out)
      }
    }))
  switch (mutant) {
    case "no-fence":
      return { ...code, judge: ({ sequence }, batch) => code.judge({ epoch: batch.epoch, sequence }, batch) }
    case "answer-early":
      return answering(() => true)
    case "unconfirmed-read":
      return answering(({ writes }) => writes.length === 0)
    case "deliver-copies":
      return withHost((host) => ({
        onMessage: (state, from, message, out) => {
          if (message._tag !== "Call") return host.onMessage(state, from, message, out)
          const owned = state.owned.map((one) =>
            one && entryOf(one, message)?.outcome !== undefined ? withEntry(one, message, undefined) : one
          )
          return host.onMessage({ ...state, owned }, from, message, out)
        }
      }))
    case "no-receipts":
      return without("answers")
    case "no-outbox":
      return without("outbox")
    case "no-tombstones":
      return withHost((host) => ({
        onTimer: (before, timer, out) => {
          const state = host.onTimer(before, timer, out)
          return { ...state, owned: state.owned.map((one) => one && { ...one, tombstones: PersistentMap.empty() }) }
        }
      }))
    case "earlier-epoch":
      return withHost((host) => ({
        onMessage: (state, from, message, out) => {
          if (message._tag !== "Answer") return host.onMessage(state, from, message, out)
          return host.onMessage(state, from, { ...message, epoch: state.routes[message.partition]!.epoch }, out)
        }
      }))
    case "any-order":
      return { ...code, isNext: (owned, call) => code.isNext(owned, { ...call, after: 0 }) }
    case "no-expulsion":
      return withHost((host) => ({
        onMessage: (state, from, message, out) => host.onMessage({ ...state, isBeat: false }, from, message, out)
      }))
    case undefined:
      return code
  }
}
