import { Clock, Effect, Exit, Fiber, Scope } from "effect"
import * as Clocks from "synod/time/Clocks"
import { expect } from "vitest"
import { outcomeOf, range, story, together } from "../actors/stage.js"
import { Add, begin, collect, Negative, Note, Sum, Tills } from "./pages.js"

const add = (client, by = 1, options?) => client.ask(Tills, "x", new Add({ by }), options)
const note = (client, text, options?) => client.tell(Tills, "x", new Note({ text }), options)

story("a call is executed once, whichever frame is lost", function*(stage) {
  const { lose, net, page } = yield* begin(stage)
  for (const [i, frame] of ["Hello", "Welcome", "Call", "Answer"].entries()) {
    lose(frame)
    expect(yield* add(yield* page())).toBe(i + 1)
    expect(net.wires.splice(0).map(({ url }) => url)).toEqual(["g1", "g2"])
  }
  const twice = add(yield* page())
  expect([yield* twice, yield* twice]).toEqual([5, 6])
})

story("a declared failure arrives typed, and a repeated call gets the same one", function*(stage) {
  const { direct, lose, page } = yield* begin(stage)
  lose("Declared")
  const [error] = yield* together(
    [Effect.flip(add(yield* page(), -1)), Effect.delay(direct(new Add({ by: 5 })), 50)],
    (x) => x
  )
  expect(error).toBeInstanceOf(Negative)
  expect([error.total, yield* direct(new Sum())]).toEqual([0, 5])
})

story("a call outlives its gateway, and a socket that only looks alive", function*(stage) {
  const { direct, g1, net, page } = yield* begin(stage)
  const client = yield* page()
  yield* Effect.forkChild(Effect.delay(g1.stop, 500))
  yield* note(client, "1000")
  net.wires.at(-1).isMute = true
  const before = yield* Clock.currentTimeMillis
  expect(yield* add(client)).toBe(2)
  expect((yield* Clock.currentTimeMillis) - before).toBeLessThan(11_000)
  expect(yield* direct(new Sum())).toBe(2)
})

story("a call leaves a gateway that has lost its cluster", function*(stage) {
  const { g1, host, page } = yield* begin(stage)
  yield* stage.cluster.cut(g1.node, host)
  expect(yield* add(yield* page())).toBe(1)
})

story("a refusal after a lost answer is an unknown outcome, whose key gets the answer later", function*(stage) {
  let isAllowed = true
  const { lose, page } = yield* begin(stage, { authorize: () => isAllowed })
  const client = yield* page()
  lose("Answer", () => isAllowed = false)
  const error = yield* Effect.flip(add(client))
  expect([error._tag, yield* outcomeOf(add(client))]).toEqual(["OutcomeUnknown", "Forbidden"])
  isAllowed = true
  expect(yield* add(client, 1, { key: error.key })).toBe(1)
  expect(yield* outcomeOf(note(client, "crash"))).toBe("StepFailed")
  lose("Call")
  expect(yield* outcomeOf(note(client, "crash"))).toBe("Stopped")
}, { crashes: true })

story("a call is not repeated as another user, or after a long sleep of the computer", function*(stage) {
  const { direct, lose, page } = yield* begin(stage)
  let [user, slept] = ["ann", 0]
  const client = yield* page({ token: () => user })
  lose("Answer", () => user = "bob")
  expect(yield* outcomeOf(add(client))).toBe("Stopped")
  const real = yield* Clock.Clock
  const clock = Clocks.make(
    () => real.currentTimeMillisUnsafe() + slept,
    () => real.monotonicTimeNanosUnsafe(),
    (time) => real.sleep(time)
  )
  lose("Answer", () => slept = 86_400_000)
  expect(yield* outcomeOf(Effect.provideService(add(client), Clock.Clock, clock))).toBe("SessionExpired")
  expect(yield* direct(new Sum())).toBe(2)
})

story("a call that waits through an outage is not sent as the next user", function*(stage) {
  const { direct, net, page } = yield* begin(stage)
  for (const hasConnected of [true, false]) {
    let user = "ann"
    const client = yield* page({ token: () => user })
    if (hasConnected) yield* client.ask(Tills, "x", new Sum())
    net.isDown = true
    for (const wire of net.wires) wire.cut()
    const waiting = yield* Effect.forkChild(Effect.delay(outcomeOf(add(client)), 100))
    yield* Effect.sleep(2_000)
    user = "bob"
    net.isDown = false
    expect([yield* Fiber.join(waiting), yield* add(client, 0), yield* direct(new Sum())]).toEqual(["Forbidden", 0, 0])
  }
})

for (const transport of ["socket", "HTTP"]) {
  story(`after a sign-in or a sign-out, nothing runs as the former user (${transport})`, function*(stage) {
    const callers = []
    const authorize = ({ action, user }) => {
      if (action === "call") callers.push(user.id)
      return action === "call" || user.id === "ann"
    }
    const { page } = yield* begin(stage, { authorize, transport })
    let user = "ann"
    const client = yield* page({ token: () => user })
    const watch = () => collect(client.watch(Tills, "x", new Sum()))
    yield* add(client)
    const first = yield* watch()

    user = "bob"
    yield* add(client)
    yield* Effect.sleep(2_000)
    expect([callers, first.at(-1)]).toMatchObject([["ann", "bob"], { reason: "Forbidden" }])

    user = "ann"
    const second = yield* watch()
    yield* Effect.sleep(1_000)
    expect(second).toEqual([2])

    user = undefined
    expect(yield* outcomeOf(add(client))).toBe("Unauthenticated")
    yield* Effect.sleep(2_000)
    expect(second).toMatchObject([2, { reason: "Unauthenticated" }])
  })

  story(`a new token of the same user disturbs no call and no watch (${transport})`, function*(stage) {
    const { net, page } = yield* begin(stage, { authenticate: () => ({ id: "ann" }), transport })
    let [version, isMinting] = [0, false]
    const client = yield* page({ token: () => Effect.delay(Effect.succeed(`v${isMinting ? ++version : version}`), 3) })
    const sums = yield* collect(client.watch(Tills, "x", new Sum()))
    const slow = yield* Effect.forkChild(note(client, "1000"))
    yield* Effect.sleep(100)
    version++
    expect([yield* add(client), yield* add(client), yield* Fiber.join(slow)]).toEqual([2, 3, undefined])
    if (transport === "socket") expect(net.wires.length).toBe(2)

    isMinting = true
    expect((yield* together(range(5), () => add(client))).toSorted()).toEqual([4, 5, 6, 7, 8])
    yield* Effect.sleep(5_000)
    expect([sums.at(-1), sums.every(Number.isInteger)]).toEqual([8, true])
  })
}

story("a call whose token fails at first is sent, but not as the next user", function*(stage) {
  const { page } = yield* begin(stage)
  const tokens = []
  const client = yield* page({ token: () => tokens.shift() ?? Effect.succeed(user) })
  let user = "ann"
  yield* add(client)
  tokens.push(Effect.fail("offline"), Effect.never)
  expect(yield* add(client)).toBe(2)
  tokens.push(Effect.fail("offline"))
  user = "bob"
  expect([yield* outcomeOf(add(client)), yield* add(client)]).toEqual(["Forbidden", 3])
})

story("a call that waits for the first connection is sent with a later token of its user", function*(stage) {
  const expired = new Set()
  const authenticate = ({ token }) => expired.has(token) ? undefined : { id: "ann" }
  const { net, page } = yield* begin(stage, { authenticate })
  let count = 0
  const tokens = [() => `minted ${count++}`, ({ refresh }) => refresh ? "fresh" : "cached"]
  for (const [i, token] of tokens.entries()) {
    net.isDown = true
    const waiting = yield* Effect.forkChild(add(yield* page({ token })))
    yield* Effect.sleep(2_000)
    expired.add("cached")
    net.isDown = false
    expect(yield* Fiber.join(waiting)).toBe(i + 1)
    expired.clear()
  }
})

story(
  "at its deadline a call is refused only if it has never left, and all calls share the attempts to connect",
  function*(stage) {
    const { direct, lose, net, page } = yield* begin(stage)
    const client = yield* page({ timeout: "5 seconds" })
    lose("Answer", () => net.isDown = true)
    expect(yield* outcomeOf(add(client))).toBe("Deadline")
    expect(new Set(yield* together(range(20), () => outcomeOf(add(client))))).toEqual(new Set(["Unreachable"]))
    expect(net.wires.length).toBeLessThan(25)
    net.isDown = false
    yield* Effect.sleep(5_000)
    expect(yield* direct(new Sum())).toBe(1)
  }
)

story("calls beyond a limit wait, and a large one is refused without harm to the socket", function*(stage) {
  const { net, page } = yield* begin(stage, { limits: { maxCalls: 2 } })
  const client = yield* page()
  expect(yield* outcomeOf(note(client, "x".repeat(300_000)))).toBe("TooLarge")
  expect(yield* outcomeOf(add(client, 1, { key: "x".repeat(300_000) }))).toBe("TooLarge")
  expect(yield* outcomeOf(client.ask(Tills, 7, new Sum()))).toBe("Invalid")
  yield* together(range(8), () => note(client, "50"))
  expect([yield* client.ask(Tills, "x", new Sum()), net.wires.length]).toEqual([8, 1])
})

story("a socket is open only while it is needed, and the end of a client ends its calls", function*(stage) {
  const { g1, g2, net, page } = yield* begin(stage)
  const scope = yield* Scope.make()
  const client = yield* Scope.provide(page(), scope)
  const statuses = yield* collect(client.status)
  expect(net.wires).toEqual([])
  yield* add(client)
  yield* Effect.sleep(35_000)
  expect([...statuses, g1.totals.Sockets]).toEqual(["Idle", "Connecting", "Connected", "Idle", 0])
  const waiting = yield* Effect.forkChild(outcomeOf(note(client, "3000")))
  yield* Effect.delay(Scope.close(scope, Exit.void), 500)
  expect([yield* Fiber.join(waiting), yield* outcomeOf(add(client))]).toEqual(["Stopped", "Unreachable"])
  yield* Effect.sleep(10)
  expect(g2.totals.Sockets).toBe(0)
})
