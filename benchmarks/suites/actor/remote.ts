/** Asks and tells to an actor in another process, over TCP on loopback, with the default mailbox. */
import * as Effect from "effect/Effect"
import * as ManagedRuntime from "effect/ManagedRuntime"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { fork } from "node:child_process"
import { fileURLToPath } from "node:url"
import * as ActorRef from "synod/actor/ActorRef"
import * as Receptionist from "synod/actor/Receptionist"
import { freePorts } from "../../harness/Ports.js"
import type { Started } from "../../harness/Suite.js"
import { Mix, nodeLayer, Note, Report, servers } from "./remoteNode.js"

type Ref = ActorRef.ActorRef<Mix | Note | Report>

/** `round` returns the checksum of `n` operations. */
const start = async (round: (ref: Ref, n: number) => Effect.Effect<number, unknown>): Promise<Started> => {
  const ports = await freePorts(2)
  const program = fileURLToPath(new URL("remoteServer.js", import.meta.url))
  const child = fork(program, ports.map(String), { stdio: ["ignore", 2, 2, "ipc"] })
  const runtime = ManagedRuntime.make(nodeLayer("client", ports))
  const ref = await runtime.runPromise(
    Receptionist.changes(servers).pipe(
      Stream.flatMap((refs) => Stream.fromIterable(refs)),
      Stream.runHead,
      Effect.map(Option.getOrThrow)
    )
  )
  return {
    run: async (n) => ({ operations: n, checksum: String(await Effect.runPromise(round(ref, n))) }),
    stop: () => runtime.dispose().finally(() => child.disconnect())
  }
}

/** Each of `width` fibers asks one request after another. */
export const asks = (width: number): Promise<Started> =>
  start((ref, n) => {
    let sum = 0
    const asker = (first: number) =>
      Effect.gen(function*() {
        for (let i = first; i < n; i += width) {
          const answer = yield* ActorRef.ask(ref, new Mix({ n: i }))
          sum = (sum + answer) | 0
        }
      })
    const askers = Array.from({ length: width }, (_, first) => asker(first))
    return Effect.map(Effect.all(askers, { concurrency: "unbounded", discard: true }), () => sum)
  })

export const tells = (): Promise<Started> =>
  start((ref, n) =>
    Effect.gen(function*() {
      for (let i = 0; i < n; i++) yield* ActorRef.tell(ref, new Note({ n: i }))
      return yield* ActorRef.ask(ref, new Report())
    })
  )
