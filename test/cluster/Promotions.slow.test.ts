/** A standby is promoted, and some nodes on the shared log still reach the former primary. */
import { expect, it } from "@effect/vitest"
import { Clock, Context, Effect, Exit, Fiber, Layer, Scope } from "effect"
import * as Network from "synod/network/Network"
import { LogGuard } from "synod/services/consensus/internal/timelines/LogGuard"
import { going, id, quiet } from "../services/support.js"

let starts = 0
const serverOn = (number) => ({ own: { store: "bank", number, started: ++starts }, notes: new Map() })

/** Starts a and b on the first timeline. `uses` says which server a node reaches, and an append returns its timeline. */
const story = (name, body) =>
  it.effect(name, () =>
    going(quiet(Effect.gen(function*() {
      const network = Context.get(yield* Layer.build(Network.layerMemory({ serialise: true })), Network.Network)
      const uses = {}
      const start = (node, server) =>
        Effect.gen(function*() {
          uses[node] = server
          const scope = yield* Effect.acquireRelease(Scope.make(), (own) => Scope.close(own, Exit.void))
          const guard = new LogGuard(id(node), {
            look: Effect.sync(() => ({ own: uses[node].own, notes: new Map(uses[node].notes) })),
            write: (key, value) =>
              Effect.sync(() => uses[node].notes[value === undefined ? "delete" : "set"](key, value)),
            probe: Effect.suspend(() => uses[node].isReadOnly ? Effect.fail("read-only") : Effect.void),
            reset: "RESET"
          })
          const members = () => [id("a"), id("b")]
          yield* Scope.provide(guard.start({ network, lostAfter: 2_500, members, refresh: Effect.succeed([]) }), scope)
          const bare = { append: (millis) => Effect.as(Effect.sleep(millis), uses[node].own.number) }
          const log = yield* guard.guarding({ engine: "PostgreSQL", open: () => Effect.succeed(bare) })
            .open(JSON.stringify(["synod", "sum", "commands"]))
          const append = (millis = 1) =>
            Effect.catch(log.append(millis), ({ _tag, detail }) => Effect.succeed(`${_tag}: ${detail}`))
          return { append, stop: Scope.close(scope, Exit.void) }
        })
      const former = serverOn(1)
      const [a, b] = [yield* start("a", former), yield* start("b", former)]
      yield* Effect.delay(Effect.gen(() => body({ a, b, former, network, start, uses })), 4_000)
    }))))

const later = (...nodes) => Effect.delay(Effect.forEach(nodes, (node) => node.append()), 7_000)

story("a failover stops the former primary, also after a restart", function*({ a, b, former, start, uses }) {
  const slow = yield* Effect.forkChild(a.append(3_000))
  yield* Effect.sleep(10)
  uses.b = serverOn(2)
  expect(yield* Fiber.join(slow)).toMatch(/^LogOutcomeUnknown/)
  expect(yield* later(a, b)).toEqual([expect.stringMatching(/^LogUnavailable.*former primary.*RESET/), 2])
  yield* Effect.all([a.stop, b.stop])
  const again = yield* start("a", former)
  expect(yield* again.append()).toMatch(/former primary/)
  uses.a = uses.b
  expect(yield* later(again)).toEqual([2])
})

for (const timeline of [1, 2]) {
  story(`a copy on timeline ${timeline} is refused until its notes are deleted`, function*({ a, b, former, start }) {
    const copy = { ...serverOn(timeline), notes: new Map(former.notes) }
    const c = yield* start("c", copy)
    expect(yield* c.append()).toMatch(/another server/)
    expect(yield* later(a, b, c)).toEqual([1, 1, expect.stringMatching(/another server/)])
    yield* Effect.all([a.stop, b.stop, c.stop])
    const again = yield* start("c", copy)
    expect(yield* later(again)).toEqual([expect.stringMatching(/another server.*RESET/)])
    copy.notes.clear()
    expect(yield* later(again)).toEqual([timeline])
  })
}

story("a running node that is led to a copy appends nothing there", function*({ a, b, former, start, uses }) {
  // b looks at other times than a
  yield* Effect.andThen(b.stop, Effect.sleep(250))
  const late = yield* Effect.tap(start("b", former), Effect.sleep(4_010))
  const { own } = serverOn(1)
  let hasLooked = false
  uses.b = {
    notes: new Map(former.notes),
    get own() {
      hasLooked = true
      return own
    }
  }
  // in this model an append is not bound to a server, so the node first has to look
  yield* Effect.repeat(Effect.sleep(10), { until: () => hasLooked })
  for (let i = 0; i < 60; i++) {
    expect([yield* a.append(), yield* late.append()]).toEqual([1, expect.stringContaining("another server")])
    yield* Effect.sleep(100)
  }
})

for (const [event, timeline] of [["restart", 1], ["failover", 2]]) {
  story(`after a ${event}, nodes append as soon as one of them has looked`, function*({ a, b, former, start, uses }) {
    const next = { ...serverOn(timeline), notes: new Map(former.notes) }
    // b looks at other times than a
    yield* Effect.andThen(b.stop, Effect.sleep(250))
    const late = yield* Effect.tap(start("b", former), Effect.sleep(1_010))
    const movedAt = yield* Clock.currentTimeMillis
    uses.a = uses.b = next
    while (next.notes.size === former.notes.size) yield* Effect.sleep(10)
    expect([yield* a.append(), yield* late.append()]).toEqual([timeline, timeline])
    expect((yield* Clock.currentTimeMillis) - movedAt).toBeLessThan(400)
  })
}

story("a server that only reads has no priority", function*({ a, former, start }) {
  former.isReadOnly = true
  const c = yield* start("c", { ...serverOn(2), notes: new Map(former.notes) })
  expect(yield* later(a, c)).toEqual([expect.stringMatching(/another server/), 2])
})

story("a node that leaves a refused copy does not stop the original", function*({ a, former, start, uses }) {
  const c = yield* start("c", { ...serverOn(2), notes: new Map(former.notes) })
  yield* later()
  uses.c = former
  expect(yield* later(a, c)).toEqual([1, 1])
})

story("of two standbys with the same timeline, only one is served", function*({ a, b, uses }) {
  Object.assign(uses, { a: serverOn(2), b: serverOn(2) })
  expect((yield* later(a, b)).filter((outcome) => outcome === 2)).toHaveLength(1)
})

story("nodes serve on the new primary although a member never answers", function*({ a, b, network, start, uses }) {
  yield* a.stop
  const codec = { encode: () => {}, decode: () => {} }
  yield* network.join({ node: id("a"), channel: "synod/timelines", codec, receive: () => {} })
  const c = yield* start("c", uses.b = serverOn(2))
  // b has moved, and waits as long for a, but counts other heartbeats
  expect([yield* c.append(), yield* Effect.delay(b.append(), 100)]).toEqual([2, 2])
})
