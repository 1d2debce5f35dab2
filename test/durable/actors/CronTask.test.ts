import { Context, Effect, Layer } from "effect"
import { ActorNode, DurableActor, DurableActors } from "synod"
import { DurableActorTest, TestCluster } from "synod/testing"
import { describe, expect } from "vitest"
import { it } from "../../simulated.js"
import { all, story } from "./cronTasks.js"

/** Retries the dead letters, and returns their causes. */
const retryAll = Effect.flatMap(
  all(DurableActors.deadLetters),
  (letters) => Effect.forEach(letters, ({ cause, key }) => Effect.as(DurableActors.resend(key), cause))
)

describe("a cron task", () => {
  story("starts by itself, and runs once in the cluster at each time", function*({ begun, layerOf, task, until }) {
    const Report = DurableActor.cron("report", "*/5 * * * * *", task())
    yield* TestCluster.make(layerOf([Report]), { nodes: ["a", "b", "c"] })
    yield* until(22)
    expect(begun.slice(-3)).toEqual([10, 15, 20])
    expect(new Set(begun).size).toBe(begun.length)
  })

  story("runs the latest time of an outage, and the others when their dead letter is retried", function*(world) {
    const { alone, begun, task, until } = world
    const node = yield* alone([DurableActor.cron("report", "0 3 * * *", task())])
    const timeOf = (day) => day * 86_400 + 3 * 3_600
    yield* until(10)
    yield* node.kill
    yield* until(40 * 86_400 + 3_600)
    yield* node.restart()
    yield* Effect.sleep("20 seconds")
    expect(begun).toEqual([timeOf(39)])
    expect(yield* node.run(retryAll)).toEqual([expect.stringContaining("has missed its times")])
    yield* Effect.sleep("20 seconds")
    expect(begun).toEqual([39, ...Array(39).keys()].map(timeOf))
    expect(yield* node.run(retryAll)).toEqual([])
  })

  story("never overlaps itself, and then runs the latest time", function*({ alone, begun, task, until, warnings }) {
    const slowAtFirst = task((time) => Effect.sleep(time === 10 ? 25_000 : 0))
    const node = yield* alone([DurableActor.cron("report", "*/10 * * * * *", slowAtFirst)])
    yield* until(34)
    expect(begun).toEqual([10])
    yield* until(52)
    expect(begun).toEqual([10, 30, 40, 50])
    expect(warnings.join()).toContain(`the cron task "report" has not ended its last run`)
    yield* Effect.andThen(node.run(retryAll), until(55))
    expect(begun).toEqual([10, 30, 40, 50, 20])
  })

  story(
    "retries a run that throws until its next time, and then keeps its dead letter",
    function*({ alone, begun, ended, task, until, warnings }) {
      const buggy = task((time) => {
        if (time === 10 && ended.length < 2) throw new TypeError("no such column")
        return Effect.void
      })
      const node = yield* alone([DurableActor.cron("report", "*/10 * * * * *", buggy)])
      yield* until(32)
      expect(begun).toEqual([10, 10, 10, 10, 10, 10, 20, 30])
      expect(ended).toEqual([20, 30])
      expect(warnings.join("\n")).toMatch(/attempt 1 of .*report.*no such column/)
      expect(yield* node.run(retryAll)).toEqual([
        expect.stringMatching(/"report" has given this run up .*no such column/)
      ])
      yield* until(35)
      expect(ended).toEqual([20, 30, 10])
    }
  )

  it.effect("may be a plain Effect, which gets the services of the layer", () => {
    class Mails extends Context.Service<Mails, Array<string>>()("Mails") {}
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
