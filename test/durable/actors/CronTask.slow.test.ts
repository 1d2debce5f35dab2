/** Cron tasks through crashes, deploys and the acts of operators. */
import { Effect, Layer, Random, Schedule, Stream } from "effect"
import { ActorArchive, ActorStore, DurableActor, DurableActors } from "synod"
import { lastMatch, nextMatch } from "synod/durable/actors/internal/reminders/cron"
import { ActorCheck } from "synod/lab"
import { ownedTables } from "synod/protocols/durable-actors/Rows"
import { TestCluster } from "synod/testing"
import { describe, expect } from "vitest"
import { scaled } from "../../scale.js"
import { it } from "../../simulated.js"
import { all, operator, story } from "./cronTasks.js"

const everyTen = "*/10 * * * * *"
const distinct = (times: Array<number>) => [...new Set(times)]
const stuck = Effect.flatMap(operator, (one) => one.report())

describe("a cron task", () => {
  story("completes each time through kills and a rolling deploy", function*({ begun, ended, layerOf, task, until }) {
    const release = () => layerOf([DurableActor.cron("report", "*/30 * * * * *", task(() => Effect.sleep(4_000)))])
    const { nodes } = yield* TestCluster.make(release, { nodes: ["a", "b", "c"] })
    let time = 0
    // each node is killed just before a time or during a run, and later stopped there
    for (const end of ["kill", "stop"]) {
      for (const node of Object.values(nodes)) {
        time += 30
        yield* until(time + (yield* Random.nextIntBetween(-500, 3_500, { halfOpen: true })) / 1_000)
        yield* node[end]
        yield* Effect.sleep(yield* Random.nextIntBetween(0, 8_000, { halfOpen: true }))
        yield* node.restart({ layer: release() })
      }
    }
    yield* until(time + 25)
    expect(distinct(ended)).toEqual([30, 60, 90, 120, 150, 180])
    expect(begun).toEqual(begun.toSorted((a, b) => a - b))
    expect(begun.length).toBeLessThanOrEqual(12)
  }, scaled(1))

  story("ends a run that an outage has cut off before the latest time", function*({ alone, ended, task, until }) {
    const node = yield* alone([DurableActor.cron("report", "* * * * *", task(() => Effect.sleep(5_000)))])
    yield* until(62)
    yield* node.kill
    yield* until(605)
    yield* node.restart()
    yield* until(650)
    expect(ended).toEqual([60, 600])
  })

  story("drops a time that waits when a later one finds the run ended", function*({ alone, begun, task, until }) {
    // the run ends just before a time, which comes before the next poll of the waiting one
    const slowAtFirst = task((time) => Effect.sleep(time === 10 ? 19_900 : 0))
    yield* alone([DurableActor.cron("report", everyTen, slowAtFirst)])
    yield* until(45)
    expect(begun).toEqual([10, 30, 40])
  })

  story("runs while only one host has it", function*({ layerOf }) {
    const names = ["report", "carts", "digest", "sweep"]
    const runs = []
    const Other = DurableActor.cron("other", "0 3 * * *", Effect.void)
    const tasks = names.map((name) =>
      DurableActor.cron(name, everyTen, (time) => Effect.sync(() => runs.push(`${name} ${time.getTime()}`)))
    )
    const later = () => layerOf([Other, ...tasks], { partitions: 6 })
    const { nodes } = yield* TestCluster.make(layerOf([Other], { partitions: 6 }), { nodes: ["a", "b", "c"] })
    const deploy = (node) => Effect.all([Effect.sleep("5 seconds"), node.stop, node.restart({ layer: later() })])
    yield* Effect.andThen(deploy(nodes.a), Effect.sleep("60 seconds"))
    expect(distinct(runs.map((run) => run.split(" ")[0])).toSorted()).toEqual(names.toSorted())
    expect((yield* nodes.a.run(DurableActors.health)).problems).toEqual([])

    yield* Effect.all([deploy(nodes.b), deploy(nodes.c), Effect.sleep("30 seconds")])
    expect(distinct(runs)).toEqual(runs)
  })

  story("runs once in each period when its schedule changes", function*({ alone, begun, layerOf, task, until }) {
    const release = (expression: string) => [DurableActor.cron("report", expression, task())]
    const node = yield* alone(release("20 * * * * *"))
    yield* until(25)
    yield* node.restart({ layer: layerOf(release("50 * * * * *")) })
    // its new time has passed, and its old one has not
    yield* until(150)
    yield* node.restart({ layer: layerOf(release("20 * * * * *")) })
    yield* until(180)
    // a time that was due before the deploy keeps its name
    yield* node.kill
    yield* until(205)
    yield* node.restart({ layer: layerOf(release("50 * * * * *")) })
    yield* until(295)
    yield* node.restart({ layer: layerOf(release("0 7 * * * *")) })
    yield* until(425)
    expect(begun).toEqual([20, 110, 140, 200, 290, 420])
    expect(yield* node.run(all(DurableActors.deadLetters))).toEqual([])
  })

  story("follows a new time zone, and its rollback", function*({ alone, layerOf, secondsOf }) {
    const release = (timeZone?: string) => [DurableActor.cron("report", "0 12 * * *", Effect.void, { timeZone })]
    const node = yield* alone(release())
    const hours = Effect.andThen(Effect.sleep("10 seconds"), node.run(all(DurableActors.reminders))).pipe(
      Effect.map((reminders) => reminders.map(({ due }) => secondsOf(due) / 3_600))
    )
    expect(yield* hours).toEqual([12])
    yield* node.restart({ layer: layerOf(release("Asia/Tokyo")) })
    expect(yield* hours).toEqual([3])
    yield* node.restart({ layer: layerOf(release()) })
    expect(yield* hours).toEqual([12])
  })

  story("can be replaced by another, come back, and be purged", function*(world) {
    const { alone, begun, layerOf, task, until, warnings } = world
    const Old = DurableActor.cron("old", everyTen, task())
    const New = DurableActor.cron("new", everyTen, Effect.void)
    const node = yield* alone([Old])
    yield* until(12)
    yield* node.restart({ layer: layerOf([New]) })
    yield* node.run(DurableActors.ready)
    yield* until(62)
    expect(begun).toEqual([10])
    expect(warnings.join()).toContain(`synod actors purge old cron --yes`)
    yield* node.restart({ layer: layerOf([Old, New]) })
    yield* until(72)
    expect(begun).toEqual([10, 60, 70])

    yield* node.restart({ layer: layerOf([New]) })
    yield* until(92)
    yield* node.run(Effect.flatMap(operator, (one) => one.purge({ type: "old", id: "cron" })))
    expect((yield* node.run(stuck)).stuck).toEqual([])
    warnings.length = 0
    yield* node.restart()
    yield* until(132)
    expect((yield* node.run(all(DurableActors.reminders))).map(({ type }) => type)).toEqual(["new"])
    expect(warnings.filter((line) => line.includes("old"))).toEqual([])
  })

  story("ends by itself when no host has had it for long", function*({ alone, begun, layerOf, task, until }) {
    const Old = DurableActor.cron("old", everyTen, task())
    const node = yield* alone([Old])
    yield* until(12)
    const rest = [DurableActor.cron("other", "0 3 * * *", Effect.void)]
    yield* node.restart({ layer: layerOf(rest, { deadLetterUnknownAfter: "20 seconds" }) })
    yield* until(352) // the status forgets a failure after five minutes
    expect((yield* node.run(all(DurableActors.reminders))).map(({ type }) => type)).toEqual(["other"])
    expect(yield* node.run(all(DurableActors.deadLetters))).toEqual([])
    expect((yield* node.run(stuck)).stuck).toEqual([])
    yield* node.restart({ layer: layerOf([Old]) })
    yield* until(365)
    expect(begun).toEqual([10, 360])
  })

  story("shows in the status while it fails", function*({ alone, task, until }) {
    const failing = task((time) => time === 60 ? Effect.fail(new Error("the provider is down")) : Effect.void)
    const node = yield* alone([DurableActor.cron("report", "* * * * *", failing)])
    yield* until(55)
    expect((yield* node.run(stuck)).stuck).toEqual([])
    yield* until(75)
    expect(JSON.stringify((yield* node.run(stuck)).stuck)).toMatch(/report.*the provider is down/)
    yield* until(130)
    expect((yield* node.run(stuck)).stuck).toEqual([])
  })

  story("leaves a dead letter for each failed run, and no other rows", function*({ alone, begun, task, until }) {
    const failing = task(() => Effect.fail("no"))
    const node = yield* alone([DurableActor.cron("report", "*/2 * * * * *", failing, { retry: Schedule.recurs(0) })])
    const rows = node.run(
      Effect.flatMap(ActorStore.ActorStore, (store) =>
        Effect.forEach(ownedTables, (table) =>
          Effect.map(
            store.scan([0, 1].map((partition) => ({ table, partition, after: "", before: undefined, limit: 100 }))),
            (pages) => `${table} ${pages.flatMap((page) => page.rows).length}`
          )))
    )
    yield* until(21)
    const early = yield* rows
    expect(early).toContain(`dead_letters ${begun.length}`)
    yield* until(61)
    expect(yield* rows).toEqual(early.map((line) => line.replace(/^dead_letters .*/, `dead_letters ${begun.length}`)))
    expect(begun.at(-1)).toBe(60)
  })

  story("gives up a run that hangs at its timeout", function*({ alone, ended, task, until }) {
    const hanging = task((time) => time === 10 ? Effect.never : Effect.void)
    yield* alone([DurableActor.cron("report", everyTen, hanging, { timeout: "3 seconds" })])
    yield* until(42)
    expect(ended).toEqual([20, 30, 40])
  })

  story("goes on after a purge", function*({ alone, begun, task, until }) {
    const node = yield* alone([DurableActor.cron("report", "* * * * *", task())])
    yield* until(65)
    yield* node.run(Effect.flatMap(operator, (one) => one.purge({ type: "report", id: "cron" })))
    yield* until(185)
    expect(begun).toEqual([60, 120, 180])
  })

  for (const [choice, expected] of [["keeps", [10, 10, 40, 50]], ["discards", [10, 50]]]) {
    story(`waits in a paused restore, and goes on if the operator ${choice} what is due`, function*(world) {
      const { alone, begun, task, until } = world
      const Report = DurableActor.cron("report", everyTen, task(() => Effect.sleep(2_000)))
      const node = yield* alone([Report])
      yield* until(11)
      const archive = yield* node.run(all(ActorArchive.backupStream()))
      const store = Layer.tap(
        ActorStore.layerMemoryWith({ partitions: 2 }),
        (context) => Effect.provide(ActorArchive.importStream(Stream.fromIterable(archive)), context)
      )
      yield* node.restart({ layer: Layer.provideMerge(DurableActors.layer([Report]), store) })
      yield* until(41)
      expect(begun).toEqual([10])
      const { discard, due, resumeStore } = yield* node.run(operator)
      const jobs = yield* node.run(due({}))
      const waiting = [...jobs.items, ...(yield* node.run(due({ cursor: jobs.cursor }))).items]
      expect(distinct(waiting.map(({ kind }) => kind))).toEqual(["job", "reminder"])
      if (choice === "discards") { for (const one of waiting) yield* node.run(discard(one)) }
      yield* node.run(resumeStore())
      yield* until(55)
      expect(begun).toEqual(expected)
    })
  }
})

it("the last time of a Cron is the one that a walk through its times finds", () => {
  const none = { _tag: "Cron", seconds: [0], minutes: [], hours: [], days: [], months: [], weekdays: [], and: false }
  const since = Date.UTC(2030, 2, 29, 3)
  for (const some of [{ minutes: [7, 8] }, { hours: [2], minutes: [30] }, { hours: [3] }, { days: [15] }]) {
    const fields = { ...none, ...some, zone: "Europe/Berlin" }
    for (const now of [0, 999, 420_000, 82_800_000, 172_800_000, 172_800_001].map((millis) => since + millis)) {
      let last = since
      while (nextMatch(fields, last) <= now) last = nextMatch(fields, last)
      expect(lastMatch(fields, since, now)).toBe(last)
    }
  }
})

describe("a model check", () => {
  const bills = ActorCheck.table<number>("bills")
  const verdictOf = (task) =>
    ActorCheck.run(ActorCheck.make({
      actors: [DurableActor.cron("billing", "0 3 * * *", task)],
      clients: {},
      maxReminders: 2,
      timeout: "1 minute",
      always: { "each time is billed once": ({ entriesOf }) => entriesOf(bills).every(([, count]) => count === 1) },
      sometimes: { "something is billed": ({ entriesOf }) => entriesOf(bills).length > 0 }
    }))

  it.live("finds a cron task that is not idempotent", () =>
    Effect.map(
      verdictOf((time) => bills.update(time.toISOString(), (count = 0) => count + 1)),
      (report) => expect(report.verdict, report.text).toBe("violated")
    ))

  it.live("passes one that is", () =>
    Effect.map(
      verdictOf((time) => bills.add(time.toISOString(), 1)),
      (report) => expect(report.verdict, report.text).toBe("holds")
    ))
})
