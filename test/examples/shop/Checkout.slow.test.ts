/** The races of the checkout in examples/shop, on virtual time. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { ActorStore, DurableActor, DurableActors } from "synod/durable"
import * as ActorWorkflows from "synod/durable/ActorWorkflows"
import * as DurableActorTest from "synod/lab/testing/DurableActorTest"
import { onTestFinished, vi } from "vitest"
import { OrderLive, Payments, RepaymentLive, ShowLive } from "../../../examples/shop/actors.js"
import { Declined, Order, Paid, Pay, Place, Progress, SeatMap, Show } from "../../../examples/shop/shared.js"

const pass = (seconds: number) => DurableActorTest.advance(seconds * 1_000)
const send = (id: string, message: Place | Pay | Paid | Declined) =>
  Effect.flatMap(DurableActor.ref(Order, id), (ref) => DurableActor.execute(ref, message)).pipe(Effect.tap(pass(1)))
const place = (id: string, quorum: number, paxos: number) =>
  send(id, new Place({ tickets: [{ show: "quorum", seat: quorum }, { show: "paxos", seat: paxos }] }))
const [pay, paid] = [new Pay({ card: "4242" }), new Paid({ payment: "p" })]

/** The status of an order, and that of the first seat of each show. */
const look = (id: string) =>
  Effect.gen(function*() {
    const { status } = yield* DurableActor.ask(yield* DurableActor.ref(Order, id), new Progress())
    const maps = yield* Effect.forEach(
      ["quorum", "paxos"],
      (show) => Effect.flatMap(DurableActor.ref(Show, show), DurableActor.ask(new SeatMap({ section: 0 })))
    )
    return `${status}: ${maps.map(([first]) => first).join(" ")}`
  })

const makeProvider = () => ({ charges: new Set<string>(), refunds: new Set<string>(), losesAnswers: false })

const story = (
  name: string,
  tell: (provider: ReturnType<typeof makeProvider>) => Effect.Effect<void, unknown, DurableActors.DurableActors>
) =>
  it.effect(name, () => {
    const provider = makeProvider()
    const record = (keys: Set<string>) => (_: unknown, key: string) =>
      Effect.suspend(() => keys.add(key) && provider.losesAnswers ? Effect.fail("no answer") : Effect.void)
    const payments = Layer.succeed(Payments, { charge: record(provider.charges), refund: record(provider.refunds) })
    const actors = Layer.provideMerge(
      RepaymentLive,
      DurableActors.layer([ShowLive, OrderLive, ActorWorkflows.engine()], { lostAfter: "1 minute" })
    )
    return Effect.provide(tell(provider), Layer.provide(actors, [payments, ActorStore.layerMemory]))
  })

story(
  "a taken seat undoes the other part of an order, and stays with its holder",
  Effect.fn(function*() {
    yield* place("ann", 0, 1)
    yield* place("bob", 0, 0)
    expect(yield* look("bob")).toBe("cancelled: held free")
    expect(yield* Effect.flip(send("bob", pay))).toMatchObject({ _tag: "Rejected" })
  })
)

story(
  "a webhook that overtakes its job, and comes twice, sells once and for good",
  Effect.fn(function*(provider) {
    provider.losesAnswers = true
    yield* place("ann", 0, 0)
    yield* send("ann", pay)
    yield* Effect.flip(send("ann", pay))
    for (const webhook of [paid, paid, new Declined()]) yield* send("ann", webhook)
    yield* pass(130)
    expect([yield* look("ann"), provider.charges.size, provider.refunds.size]).toEqual(["paid: sold sold", 1, 0])
  })
)

story(
  "a payment after the expiry is refunded once, and takes nobody's seat, however long a thread needs for a hash",
  Effect.fn(function*(provider) {
    const digest = vi.spyOn(crypto.subtle, "digest").mockReturnValue(new Promise(() => {}))
    onTestFinished(() => digest.mockRestore())
    yield* place("ann", 0, 0)
    yield* send("ann", pay)
    yield* pass(130)
    yield* place("bob", 0, 1)
    for (const webhook of [paid, paid]) yield* send("ann", webhook)
    expect([yield* look("ann"), provider.refunds.size]).toEqual(["refunded: held free", 1])
  })
)

story(
  "a charge that was given up, but took the money, is refunded after an outage",
  Effect.fn(function*(provider) {
    provider.losesAnswers = true
    yield* place("ann", 0, 0)
    yield* send("ann", pay)
    yield* pass(30)
    expect(yield* look("ann")).toBe("cancelled: free free")
    yield* send("ann", paid)
    yield* pass(90)
    provider.losesAnswers = false
    yield* pass(5)
    expect([yield* look("ann"), provider.charges.size, provider.refunds.size]).toEqual(["refunded: free free", 1, 1])
  })
)

story(
  "a cart has one to eight different seats that exist",
  Effect.fn(function*() {
    const carts = [[], [0, 0], [-1], [20_000], [0, 1, 2, 3, 4, 5, 6, 7, 8]]
      .map((seats) => seats.map((seat) => ({ show: "quorum", seat })))
    for (const tickets of [...carts, [{ show: "constructor", seat: 0 }]]) {
      expect(yield* Effect.flip(send("ann", new Place({ tickets })))).toMatchObject({ _tag: "Rejected" })
    }
  })
)
