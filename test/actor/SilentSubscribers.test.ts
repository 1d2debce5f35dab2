/** A topic or a broadcast with a receiver on a node that stops answering. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Actor from "synod/actor/Actor"
import * as ActorRef from "synod/actor/ActorRef"
import { ActorSystem } from "synod/actor/ActorSystem"
import * as Mailbox from "synod/actor/Mailbox"
import * as Receptionist from "synod/actor/Receptionist"
import * as Router from "synod/actor/Router"
import * as Topic from "synod/actor/Topic"
import * as NodeId from "synod/core/NodeId"
import type * as Network from "synod/network/Network"
import { pass } from "./instances.js"
import { a, b, diary, memory, Note, sent, type System, system } from "./remoteSupport.js"

const c = NodeId.make("c")
const news = Topic.make("news", [Note])
const on = (node: System) => Effect.provideService(ActorSystem, node)
const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i))

/** Lets time pass in steps of one poll. */
const during = (millis: number) => Effect.replicateEffect(pass(50), millis / 50, { discard: true })

/** Three nodes, of which `a` publishes. The link from `a` to `c` can hold its frames back, or break. */
const cluster = Effect.gen(function*() {
  const network = yield* memory({ serialise: true })
  const held: Array<() => void> = []
  const link = { state: "up" as "up" | "stalled" | "broken" }
  const faulty: Network.NetworkService = {
    ...network,
    join: (options) =>
      Effect.map(network.join(options), (endpoint) => ({
        node: endpoint.node,
        reachable: (to: NodeId.NodeId) => (to !== c || link.state !== "broken") && endpoint.reachable(to),
        send: (to: NodeId.NodeId, message: never) => {
          if (to !== c || link.state === "up") endpoint.send(to, message)
          else held.push(() => endpoint.send(to, message))
        }
      } as typeof endpoint))
  }
  const publisher = yield* system(faulty, a, [a, b, c])
  const near = yield* system(network, b, [a, b, c])
  const far = yield* system(network, c, [a, b, c])
  const heardNear: Array<string> = []
  yield* on(near)(Topic.subscribe(news, yield* near.spawn(diary(heardNear))))
  const publish = (texts: ReadonlyArray<string>) =>
    on(publisher)(Effect.forEach(texts, (text) => Topic.publish(news, new Note({ text })), { discard: true }))
  const resume = () => {
    link.state = "up"
    for (const send of held.splice(0)) send()
  }
  return { publisher, near, far, heardNear, link, publish, resume }
})

describe("a node that stops answering", () => {
  it.effect.each(
    [
      ["stalled", "its own", 1_000, 0],
      ["stalled", "its own", 300, 100_000],
      ["broken", "its own", 1_000, 0],
      ["stalled", "the publisher's", 1_000, 0]
    ] as const
  )(
    "does not hold up the other subscribers: %s link, subscribed on %s node, %i messages of %i bytes",
    ([state, place, count, bytes]) =>
      Effect.gen(function*() {
        const { far, heardNear, link, publish, publisher } = yield* cluster
        const ref = yield* far.spawn(diary([]))
        yield* place === "its own"
          ? on(far)(Topic.subscribe(news, ref))
          : on(publisher)(Topic.subscribe(news, sent(ref, publisher)))
        yield* during(1_000)
        link.state = state
        yield* Effect.forkChild(publish(numbers(count).map((text) => text.padEnd(bytes))))
        yield* during(900)
        expect(heardNear.map((text) => text.trim())).toEqual(numbers(count))
        const { deadLetters } = yield* publisher.stats
        if (state === "broken") expect(deadLetters).toBe(count)
        else if (bytes > 0) expect(deadLetters).toBe(count - 128 - 84) // the window, and 8 MiB
        else expect(deadLetters).toBe(0)
      })
  )

  it.effect("loses nothing in a short pause, and no tell overtakes what was published", () =>
    Effect.gen(function*() {
      const { far, link, publish, publisher, resume } = yield* cluster
      const heard: Array<string> = []
      const ref = yield* far.spawn(diary(heard))
      yield* on(far)(Topic.subscribe(news, ref))
      yield* during(1_000)
      link.state = "stalled"
      const last = ActorRef.tell(sent(ref, publisher), new Note({ text: "500" }))
      yield* Effect.forkChild(Effect.andThen(publish(numbers(500)), last))
      yield* during(1_000)
      resume()
      yield* during(500)
      expect(heard).toEqual(numbers(501))
    }))
})

it.effect("a publisher waits for a full mailbox while its node answers, and no longer", () =>
  Effect.gen(function*() {
    const { far, heardNear, link, publish, publisher } = yield* cluster
    const stuck = Actor.make("stuck", { messages: [Note], initial: () => 0 }).on({
      Note: () => Actor.interruptible(Effect.never)
    })
    yield* on(far)(Topic.subscribe(news, yield* far.spawn(stuck, { mailbox: Mailbox.bounded(4), shutdown: 0 })))
    yield* during(1_000)
    yield* Effect.forkChild(publish(numbers(1_000)))
    yield* during(3_000)
    expect(heardNear.length).toBeLessThan(200)
    expect(yield* publisher.stats).toMatchObject({ deadLetters: 0 })

    link.state = "stalled"
    yield* during(500)
    expect(heardNear).toEqual(numbers(1_000))
  }))

describe("law 64: a broadcast", () => {
  /** Returns what the routees at `b` and `c` have heard, and a function that sends to both. */
  const broadcasting = Effect.gen(function*() {
    const { far, link, near, publisher, resume } = yield* cluster
    const key = Receptionist.key("diaries", diary([]))
    const heard = { near: [] as Array<string>, far: [] as Array<string> }
    yield* on(near)(Receptionist.register(key, yield* near.spawn(diary(heard.near))))
    yield* on(far)(Receptionist.register(key, yield* far.spawn(diary(heard.far))))
    const router = yield* on(publisher)(Router.group(key, { strategy: "broadcast" }))
    yield* during(1_000)
    const send = (count: number) =>
      Effect.forkChild(Effect.forEach(numbers(count), (text) => ActorRef.tell(router, new Note({ text }))))
    return { heard, link, publisher, resume, send }
  })

  it.effect("waits for a silent node no longer than a topic, and loses nothing in a short pause", () =>
    Effect.gen(function*() {
      const { heard, link, resume, send } = yield* broadcasting
      link.state = "stalled"
      yield* send(1_000)
      yield* during(400)
      expect(heard.near).toEqual(numbers(1_000))
      resume()
      yield* during(500)
      expect(heard.far).toEqual(numbers(1_000))
    }))

  it.effect("does not wait for an unreachable node, and reports what that node misses", () =>
    Effect.gen(function*() {
      const { heard, link, publisher, send } = yield* broadcasting
      link.state = "broken"
      yield* send(100)
      yield* pass(0)
      expect(heard.near).toEqual(numbers(100))
      expect(yield* publisher.stats).toMatchObject({ deadLetters: 100 })
    }))
})
