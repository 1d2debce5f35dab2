/**
 * Actors on worker threads, for handlers that compute.
 *
 * @since 0.3.0
 */
import type { Behavior } from "./Actor.js"
import type { ActorSystem } from "./ActorSystem.js"
import { threaded } from "./internal/behavior.js"
import { proxyOf } from "./internal/threads/proxy.js"
import { serveIfChosen } from "./internal/threads/serve.js"

/**
 * Returns a behaviour whose actors each run on a worker thread of their own. Call it at the top level of a module, with
 * `import.meta.url`. Each thread loads that module, so the module must not start the program. Throws a `RangeError` if
 * `module` is not a `file:` URL.
 *
 * Use the result like any other behaviour: with `spawn`, in a group, or in `Router.pool`. The ref, the mailbox and the
 * supervision stay on the thread that spawns the actor. A restart starts a new thread, and the death of a thread is a
 * crash. A thread is never given up for being busy.
 *
 * Messages and answers are copied with their Schemas. Services cannot be copied, so `initial` must create what the actor
 * needs. If `initial` fails, `spawn` fails with a `SpawnError`.
 *
 * @example
 * ```ts
 * import { Schema } from "effect"
 * import { createHash } from "node:crypto"
 * import { Actor, ActorThread, Router } from "synod"
 *
 * export class Hash extends Actor.Request("Hash", { payload: { text: Schema.String }, success: Schema.String }) {}
 *
 * export const Hasher = ActorThread.make(
 *   import.meta.url,
 *   Actor.make("Hasher", { messages: [Hash], initial: () => 0 }).on({
 *     Hash: (done, { text }) => Actor.reply(createHash("sha256").update(text).digest("hex"), done + 1)
 *   })
 * )
 *
 * export const hashers = Router.pool(Hasher, { size: 4, strategy: "round-robin" }) // four threads
 * ```
 *
 * @since 0.3.0
 * @category constructors
 */
export const make = <M, E>(module: string | URL, behavior: Behavior<M, E, ActorSystem>): Behavior<M, never, never> => {
  const url = String(module)
  if (!url.startsWith("file:")) {
    throw new RangeError(`the module must be a file URL such as import.meta.url, got ${url}`)
  }
  serveIfChosen(url, behavior)
  const proxy = proxyOf(url, behavior)
  threaded.add(proxy.definition)
  return proxy
}
