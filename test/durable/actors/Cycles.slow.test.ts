import { Clock, Effect } from "effect"
import { describe, expect } from "vitest"
import { scaled } from "../../scale.js"
import { call, message, notes, outcomeOf, post, puppet, range, story, together, work } from "./stage.js"

const once = { once: "relay" }

/** `pass a b` asks a, which asks b. The answer is that of the last actor, or the reason why it has none. */
const relay = (wrap = (effect) => effect) => {
  const Relay = puppet("Relay", {
    pass: (_, path) => {
      const [next, ...rest] = path.split(" ")
      return next === "" ? "end" : Effect.delay(outcomeOf(wrap(call(Relay, next, `pass ${rest.join(" ")}`, once))), 50)
    }
  })
  return Relay
}

const within = (millis, effect) =>
  Effect.gen(function*() {
    const begin = yield* Clock.currentTimeMillis
    const result = yield* effect
    expect((yield* Clock.currentTimeMillis) - begin).toBeLessThan(millis)
    return result
  })

for (const hosts of ["a", "abc"]) {
  describe(`a cycle of asks on ${hosts.length === 1 ? "one host" : "three hosts"}`, () => {
    const begin = function*(host, type) {
      const [a] = yield* Effect.forEach(hosts, (name) => host(name, [type]))
      return yield* Effect.as(Effect.sleep(2_000), a)
    }

    story("fails at once at the call that closes it", function*({ host, logged }) {
      const Relay = relay()
      const a = yield* begin(host, Relay)
      expect(yield* within(400, a.run(call(Relay, "1", "pass 2 3 4 1")))).toBe("Deadlock")
      expect(logged(/Relay "1" waits for the step that calls it with Ask/)).toHaveLength(1)
      expect(yield* a.run(call(Relay, "1", "pass 2 3 4"))).toBe("end")
    })

    for (const size of [2, 4, 40]) {
      story(`fails if ${size} actors close it at the same time`, function*({ host }) {
        const Relay = relay()
        const a = yield* begin(host, Relay)
        const calls = together(range(size), (n) => call(Relay, `${n}`, `pass ${(n + 1) % size}`))
        const answers = yield* within(1_000, a.run(calls))
        expect(answers).toContain("Deadlock")
        expect(answers.filter((answer) => answer !== "Deadlock" && answer !== "end")).toEqual([])
      }, { seeds: scaled(1, 3) })
    }

    story("fails also under Effect.timeout", function*({ host }) {
      const Relay = relay(Effect.timeout(10_000))
      const a = yield* begin(host, Relay)
      expect(yield* within(4_000, a.run(call(Relay, "1", "pass 2 3 1")))).toBe("Deadlock")
    })
  })
}

story("a cycle through a call that waits behind a send fails at once", function*({ host }) {
  const Relay = puppet("Relay", {
    send: (self) => self.send(Relay, "y", message("ask x")),
    ask: (_, id) => Effect.delay(outcomeOf(call(Relay, id, "note end", once)), 50)
  })
  const a = yield* host("a", [Relay])
  yield* a.run(call(Relay, "x", "send"))
  const answer = yield* within(1_000, a.run(call(Relay, "x", "ask y")))
  expect([answer, ...yield* a.run(notes(Relay, "y"))]).toContain("Deadlock")
})

for (
  const [name, peers] of Object.entries({ "its own actor": { x: "x" }, "one that calls back": { x: "y", y: "x" } })
) {
  story(`the call of a finalizer to ${name} does not wait for its deadline`, function*({ host }) {
    const outcomes = []
    const Relay = puppet("Relay", {
      open: ({ id }) =>
        Effect.addFinalizer(() =>
          Effect.map(Effect.delay(outcomeOf(post(Relay, peers[id], "pass")), 200), (one) => outcomes.push(one))
        )
    })
    const a = yield* host("a", [Relay], { sleepAfter: 1_000 })
    yield* Effect.andThen(a.run(together(Object.keys(peers), (id) => call(Relay, id, "open"))), Effect.sleep(2_500))
    expect(outcomes).toHaveLength(Object.keys(peers).length)
    expect(outcomes).toContain("Deadlock")
  })
}

describe("there is no cycle", () => {
  story("if many actors wait for one slow actor", function*({ host }) {
    const Relay = puppet("Relay", {
      slow: () => Effect.tap(outcomeOf(call(Relay, "last", "note end", once)), Effect.sleep(2_000)),
      ask: () => outcomeOf(call(Relay, "hub", "slow", once))
    })
    const a = yield* host("a", [Relay])
    expect(yield* a.run(together(range(4), (n) => Effect.delay(call(Relay, `${n}`, "ask"), 100 * n)))).toEqual(
      Array(4).fill("end")
    )
  })

  const backgrounds = {
    "a fiber in the Scope of a long step": [Effect.forkScoped, 3_000],
    "a daemon of a short step": [Effect.forkDetach, 500]
  }
  for (const [name, [fork, millis]] of Object.entries(backgrounds)) {
    for (const words of ["note back", "back"]) {
      story(`if ${name} asks its actor ${words === "back" ? "through another" : "directly"}`, function*({ host }) {
        const answers = []
        const Relay = puppet("Relay", {
          start: () => {
            const ask = outcomeOf(call(Relay, words === "back" ? "y" : "x", words, once))
            return Effect.andThen(fork(Effect.map(ask, (answer) => answers.push(answer))), Effect.sleep(millis))
          },
          back: () => outcomeOf(call(Relay, "x", "note back", once))
        })
        const a = yield* host("a", [Relay])
        yield* Effect.andThen(a.run(call(Relay, "x", "start")), Effect.sleep(1_000))
        expect(answers).toEqual(["back"])
      })
    }
  }

  story("through a call that its step has given up", function*({ caller, host }) {
    const Relay = puppet("Relay", {
      impatient: () =>
        Effect.all([outcomeOf(Effect.timeout(call(Relay, "y", "pass", once), 100)), Effect.sleep(4_000)]),
      back: () => Effect.delay(outcomeOf(call(Relay, "x", "note end", once)), 1_000)
    })
    const [a, b] = [yield* host("a", [Relay]), yield* caller("b", [Relay])]
    yield* Effect.forkChild(Effect.delay(a.run(call(Relay, "x", "impatient")), 50))
    expect(yield* b.run(call(Relay, "y", "back"))).toBe("end")
  })

  story("if a job asks its actor", function*({ host }) {
    const Relay = puppet("Relay", {
      run: (self) => self.run(work("back")),
      back: () => outcomeOf(call(Relay, "x", "note back", once))
    })
    const a = yield* host("a", [Relay])
    yield* a.run(call(Relay, "x", "run"))
    expect(yield* Effect.delay(a.run(notes(Relay, "x")), 500)).toEqual(["back", "back"])
  })
})
