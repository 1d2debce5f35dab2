/** A host stops or joins while an actor is busy for a long time. That may cost the other actors nothing. */
import * as Effect from "effect/Effect"
import { together } from "../../workloads/callers.js"
import type { Part, Run } from "./Feature.js"
import { describe, type Plan, wait } from "./Plan.js"
import { busyHandover } from "./setting.js"

export const rareEvents = ["a handover meets a long handler", "a handover meets a long job", "a long job is cancelled"]

export const handOverWhileBusy = (run: Run, parts: ReadonlyArray<Part>): Effect.Effect<void> =>
  Effect.gen(function*() {
    const { clients, design: { actors, tempo }, fleet, history, script, stage: { count, draws, now, violation } } = run
    const [busy, ...others] = draws.shuffled(actors)
    const joining = draws.chance(0.3) ? draws.pick(fleet.hosts) : undefined
    yield* together(actors.map((actor) => clients.call(script.plain(actor, "ask"))))
    if (joining !== undefined) yield* fleet.cluster.machine(joining).stop()
    // the hosts divide the partitions meanwhile
    yield* Effect.sleep(8 * tempo)
    const [plan, millis] = [script.plain(busy!, "ask"), busyHandover.busy * tempo]
    const work = draws.chance(0.7)
      ? draws.pick(parts.flatMap((part) => part.keepBusy?.(plan, millis) ?? []))
      : undefined
    plan.actions = [work?.start ?? wait(millis)]
    count(`a handover meets a long ${work ? "job" : "handler"}`)
    // work outside of the mailbox does not even delay its own actor
    const calls = (work ? actors : others).flatMap((actor) => [script.plain(actor, "ask"), script.plain(actor, "ask")])
    if (work && draws.chance(0.4)) {
      calls.find(({ actor }) => actor === busy)!.actions.push(work.cancel)
      count("a long job is cancelled")
    }
    const ask = (other: Plan) =>
      Effect.gen(function*() {
        yield* Effect.sleep(draws.between(0, 8 * tempo))
        const since = now()
        yield* clients.call(other)
        if (now() - since <= busyHandover.bound * tempo) return
        violation("a handover costs only the busy actor", `${describe(other)} has taken ${now() - since} ms`)
      })
    const stepsOfPlan = () => history.steps.filter((step) => step.plan === plan)
    const move = Effect.suspend(() => {
      const end = history.open("handover")
      const change = joining === undefined
        ? fleet.restart(stepsOfPlan()[0]!.process.name, 1)
        : Effect.sync(() => fleet.revive(joining))
      // no later disturbance may cut the work off
      return Effect.map(together([change, Effect.sleep(millis + 2 * tempo), ...calls.map(ask)]), end)
    })
    yield* together([clients.call(plan), Effect.delay(move, 2 * tempo)])
    if (stepsOfPlan().length > 1) violation("a handover lets a running attempt finish", describe(plan))
  })
