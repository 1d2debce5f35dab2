/** What the callers of an Effect cluster may get instead of an answer. */
import * as Cause from "effect/Cause"
import { Sharding } from "effect/cluster/Sharding"
import * as Effect from "effect/Effect"
import { hasProperty } from "effect/Predicate"
import type { Run } from "../../Workload.js"

export const rareEvents = ["a full storage", "an evicted key", "a reply is evicted before it is read"]

const mayEvict = ({ allows }: Run): boolean => allows("evicted messages") || allows("quota")

const textOf = (error: unknown): string =>
  [
    ...["_tag", "name", "message"].map((key) => hasProperty(error, key) ? error[key] : ""),
    hasProperty(error, "cause") ? textOf(error.cause) : ""
  ].join(" ")

/** Any call may fail because the storage refuses it. `isExpected` accepts the further errors of this one. */
export const attempt = <R>(
  run: Run,
  name: string,
  call: Effect.Effect<unknown, unknown, R>,
  isExpected?: (text: string) => boolean
) =>
  Effect.catchCause(
    call,
    (cause) =>
      Effect.map(Effect.flatMap(Sharding, ({ isShutdown }) => isShutdown), (isShutdown) => {
        const text = textOf(Cause.squash(cause))
        run.tell(`${name} fails: ${text}`)
        if (text.includes("the messages have")) run.count("cluster: a full storage")
        if (isShutdown || text.includes("PersistenceError") || isExpected?.(text) === true) return
        if (mayEvict(run) && text.includes("does not run again")) return run.count("cluster: an evicted key")
        if (mayEvict(run) && text.includes("no longer has")) run.count("cluster: a reply is evicted before it is read")
        else run.violation("a stored request gets its answer", `${name}: ${text}`)
      })
  )
