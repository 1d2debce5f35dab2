/** Over TCP, the session alone decides how long a node may be silent. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import { type AddressInfo, connect, createServer, type Socket } from "node:net"
import * as ActorRef from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import { a, b, freePort, tcp } from "../network/support.js"
import { quick } from "../network/tcpSupport.js"
import { Add, counter, sent, Total } from "./remoteSupport.js"

/** Passes connections on to a port. It can hold their bytes back. */
const relay = (port: number) =>
  Effect.acquireRelease(
    Effect.promise(async () => {
      const sockets = new Set<Socket>()
      const server = createServer((near) => {
        const far = connect(port, "127.0.0.1")
        for (const [from, to] of [[near, far], [far, near]]) {
          sockets.add(from.on("data", (bytes) => to.write(bytes)).on("error", () => {}).on("close", () => to.destroy()))
        }
      })
      await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))
      const each = (method: "pause" | "resume" | "destroy") =>
        Effect.sync(() => sockets.forEach((one) => one[method]()))
      const close = Effect.andThen(Effect.sync(() => server.close()), each("destroy"))
      return { port: (server.address() as AddressInfo).port, pause: each("pause"), resume: each("resume"), close }
    }),
    ({ close }) => close
  )

const node = (name: typeof a, ports: Record<string, number>) =>
  Effect.flatMap(
    Layer.build(
      Layer.provide(ActorSystem.layer({ node: name, nodes: [a, b], lostAfter: "1 hour" }), tcp(name, ports, quick))
    ),
    (context) => Effect.provide(ActorSystem.ActorSystem, context)
  )

it.live("law 70: a silence that the session outlasts loses nothing, and nobody waits for a dead node", () =>
  Effect.gen(function*() {
    const ports = { a: yield* freePort, b: yield* freePort }
    const [toA, toB] = [yield* relay(ports.a), yield* relay(ports.b)]
    const scope = yield* Effect.acquireRelease(Scope.make(), (scope) => Scope.close(scope, Exit.void))
    const there = yield* Scope.provide(node(b, { ...ports, a: toA.port }), scope)
    const here = yield* node(a, { ...ports, b: toB.port })
    const far = sent(yield* there.spawn(counter()), here)
    const total = ActorRef.ask(far, new Total(), { timeout: "1 minute" })
    const flood = Effect.replicateEffect(ActorRef.tell(far, new Add({ n: 1 })), 3_000)
    yield* Effect.eventually(Effect.delay(total, 5))
    const { deadLetters } = yield* here.stats
    yield* Effect.all([Effect.sleep(100), toA.pause, toB.pause])
    const sender = yield* Effect.forkChild(flood)
    yield* Effect.sleep(2_500) // longer than the default of `silenceTimeoutMillis`
    const asker = yield* Effect.forkChild(total)
    yield* Effect.all([Effect.sleep(1), toA.resume, toB.resume, Fiber.join(asker), Fiber.join(sender)])
    expect([yield* total, (yield* here.stats).deadLetters]).toEqual([3_000, deadLetters])

    yield* Effect.all([toA.close, toB.close, flood])
    expect((yield* here.stats).deadLetters).toBeGreaterThan(deadLetters)
  }))
