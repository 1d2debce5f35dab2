import { Context, Effect, Layer } from "effect"
import { ActorNode, DurableActor, DurableActors } from "synod"
import { DurableActorTest, TestCluster } from "synod/testing"
import { describe, expect } from "vitest"
import { it } from "../../simulated.js"
import { all, story } from "./cronTasks.js"

describe("a cron task", () => {
  story("starts by itself, and runs once in the cluster at each time", function*({ begun, layerOf, task, until }) {
    const Report = DurableActor.cron("report", "*/5 * * * * *", task())
    yield* TestCluster.make(layerOf([Report]), { nodes: ["a", "b", "c"] })
    yield* until(22)
    expect(begun.slice(-3)).toEqual([10, 15, 20])
    expect(new Set(begun).size).toBe(begun.length)
  })

  story("runs only the latest time that an outage has missed", function*({ alone, begun, task, until }) {
    const node = yield* alone([DurableActor.cron("report", "0 3 * * *", task())])
    yield* until(10)
    yield* node.kill
    yield* until(400 * 86_400 + 3_600)
    yield* node.restart()
    yield* Effect.sleep("20 seconds")
    expect(begun).toEqual([399 * 86_400 + 3 * 3_600])
  })

  story("never overlaps itself, and then runs the latest time", function*({ alone, begun, task, until, warnings }) {
    const slowAtFirst = task((time) => Effect.sleep(time === 10 ? 25_000 : 0))
    yield* alone([DurableActor.cron("report", "*/10 * * * * *", slowAtFirst)])
    yield* until(34)
    expect(begun).toEqual([10])
    yield* until(52)
    expect(begun).toEqual([10, 30, 40, 50])
    expect(warnings.join()).toContain(`the cron task "report" has not ended its last run`)
  })

  story("retries a run that throws until its next time", function*({ alone, begun, ended, task, until, warnings }) {
    const buggy = task((time) => {
      if (time === 10) throw new TypeError("no such column")
      return Effect.void
    })
    yield* alone([DurableActor.cron("report", "*/10 * * * * *", buggy)])
    yield* until(32)
    expect(begun).toEqual([10, 10, 10, 10, 10, 10, 20, 30])
    expect(ended).toEqual([20, 30])
    expect(warnings.join("\n")).toMatch(/attempt 1 of .*report.*no such column/)
    expect(warnings.join("\n")).toMatch(/"report" gives its last run up .*no such column/)
  })

  it.effect("may be a plain Effect, which gets the services of the layer", () => {
    class Mails extends Context.Tag("Mails")<Mails, Array<string>>() {}
    const mails: Array<string> = []
    const Digest = DurableActor.cron("digest", "0 3 * * *", Effect.map(Mails, (sent) => sent.push("digest")))
    const app = Layer.provide(ActorNode.layer([Digest]), Layer.succeed(Mails, mails))
    return Effect.gen(function*() {
      yield* DurableActorTest.advance("3 days")
      expect(mails).toHaveLength(3)
      expect(yield* all(DurableActors.reminders)).toHaveLength(1)
    }).pipe(Effect.provide(DurableActorTest.layer(app)))
  })

  it.each([
    ["0 3 * *", {}, `"0 3 * *"`],
    ["61 3 * * *", {}, `"61 3 * * *"`],
    ["0 3 30 2 *", {}, "never matches"],
    ["0 3 * * *", { timeZone: "Europe/Atlantis" }, "Europe/Atlantis"],
    ["0 3 * * *", { timezone: "Europe/Berlin" }, "timezone"],
    ["0 3 * * *", { timeout: 0 }, "timeout"]
  ])("refuses %s with %j at once", (expression, options, cause) => {
    const declare = () => DurableActor.cron("report", expression, Effect.void, options)
    expect(declare).toThrow(RangeError)
    expect(declare).toThrow(`"report"`)
    expect(declare).toThrow(cause)
  })
})
