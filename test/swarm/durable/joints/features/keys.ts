/**
 * The keys of calls, and the calls of handlers with `once`. An answer names its step, so the replay finds a
 * repetition that was executed again, also if that call changes nothing.
 */
import * as Effect from "effect/Effect"
import type { Feature, Part, Run } from "../Feature.js"
import { describe, type Plan } from "../Plan.js"
import { releaseWithMigration } from "../Specimen.js"

const begin = ({ clients, design: { actors }, fleet, history, script, stage }: Run): Part => {
  const counts = new Map<string, number>()
  /** For each repeated call, the number of the last step that had begun before its last repetition. */
  const repeatedAt = new Map<Plan, number>()
  const repeat = (plan: Plan) =>
    Effect.suspend(() => {
      const since = history.clock
      const way = plan.way !== "ask" && stage.draws.chance(0.3) ? plan.way : "ask"
      return Effect.map(clients.insist(plan, way), (result) => {
        repeatedAt.set(plan, since)
        // a tell that has become a dead letter has used up its key, and has no answer
        if (result === "KeyReused" && !plan.mayDie) stage.violation("a key repeats its answer", describe(plan))
      })
    })
  const misuse = (plan: Plan) => {
    const other = Object.assign(script.plain(plan.actor, "execute"), { key: plan.key })
    const since = history.clock
    return Effect.map(clients.insist(other, "execute"), (result) => {
      // only the classes are compared if a message was migrated, or if its host lacks a field of the first message
      const isLoose = fleet.release === releaseWithMigration || history.has("rollback") ||
        history.between(since, Infinity).some(({ kind }) => kind === "deploy")
      if (result !== "KeyReused" && !isLoose) {
        stage.violation("a key belongs to one message", `that of ${describe(plan)}`)
      }
    })
  }
  const keyedAt = (actor: string) =>
    history.calls.flatMap(({ plan }) => plan.actor === actor && plan.key !== undefined ? [plan] : [])
  return {
    prepare: (plan) => {
      if (script.draws.chance(0.45)) return
      // all actors and both users have the same texts as keys. A tell has no user
      const earlier = counts.get(plan.actor) ?? 0
      const number = plan.way === "tell" ? earlier + earlier % 2 : earlier
      const caller = number % 2 === 0 ? undefined : "ann"
      counts.set(plan.actor, number + 1)
      plan.key = { key: `key ${number >> 1}`, caller }
      plan.actions.push({ text: "name the caller", perform: ({ self }) => self.caller, expect: () => caller })
    },
    draw: (plan) => {
      // a call without a key has another identity when its client repeats it
      const hasIdentity = plan.key !== undefined || ["send", "reminder", "job"].includes(plan.way)
      // actors ask only in one direction, so no asks form a cycle
      const later = actors.slice(actors.indexOf(plan.actor) + 1)
      if (!hasIdentity || later.length === 0) return []
      const next = script.child(plan, script.draws.pick(later), "nested")
      return [{ text: `ask plan ${next.id}`, perform: ({ release }) => clients.nested(release, next, true) }]
    },
    probe: (actor) => {
      const keyed = keyedAt(actor)
      if (keyed.length === 0) return Effect.void
      const plan = stage.draws.pick(keyed)
      return stage.draws.chance(0.2) ? misuse(plan) : repeat(plan)
    },
    audit: Effect.suspend(() => {
      const some = actors.flatMap((actor) => stage.draws.shuffled(keyedAt(actor)).slice(0, 2))
      return Effect.as(Effect.forEach(some, repeat), undefined)
    }),
    isInUse: ({ actor, after, before }, replay) =>
      [...repeatedAt].some(([plan, at]) =>
        plan.actor === actor && at >= after.id && (replay.stepOf(plan)?.id ?? Infinity) <= before.id
      )
  }
}

export const keys: Feature = {
  name: "keys",
  share: 0.85,
  laws: {
    "crash": "A repeated call takes effect once, and gets its first answer from the next owner.",
    "handover": "The next owner answers a repetition with the first answer, even if that call changed nothing.",
    "sleep": "A repetition gets its first answer from an actor that has slept.",
    "deletion": "The keys of a deleted actor remain, so a repetition is not executed again.",
    "pause": "A call that was refused as paused has not used up its key.",
    "retry": "A tell that became a dead letter keeps its key, and the calls of its handler take effect once.",
    "deploy": "A message of the new release repeats the same message of the earlier one.",
    "rollback": "The earlier release repeats the answers that the later one has stored.",
    "restore": "A key of the backup keeps its answer, and a call after the backup runs again.",
    "full store": "A call that was refused as full has not used up its key.",
    "slow commit": "A repetition waits for the commit of the first call, and is not executed beside it."
  },
  begin
}
