/** Requests of several users, each in an async context of its own. */
import { expect } from "@effect/vitest"
import { Context, Effect } from "effect"
import { AsyncLocalStorage } from "node:async_hooks"

const users = ["ann", "bob", "cy", "di", "eve", "fay"]
const User = Context.Service<string>("test/User")

/** A storage that is enabled slows down all promises of the process. */
export const makeStorage = Effect.acquireRelease(
  Effect.sync(() => new AsyncLocalStorage<string>()),
  (storage) => Effect.sync(() => storage.disable())
)

/** Runs an effect as a server runs a request: in a fiber of its own, with its user in the storage. */
export const as = (storage, user: string, effect) =>
  Effect.flatMap(
    Effect.context(),
    (services) => Effect.promise(() => storage.run(user, () => Effect.runPromise(Effect.provide(effect, services))))
  )

/** `prepare` gives the wait of one user, and all users wait at once. It gets an effect that checks the storage. */
export const expectOwnContexts = (prepare) =>
  Effect.scoped(Effect.gen(function*() {
    const storage = yield* makeStorage
    const seen: Array<string> = []
    const look = Effect.map(User, (user) => {
      if (storage.getStore() !== user) seen.push(`${user} sees ${storage.getStore()}`)
    })
    const wait = yield* prepare(look)
    const request = (user) => Effect.provideService(Effect.andThen(wait(user), look), User, user)
    yield* Effect.forEach(users, (user) => as(storage, user, request(user)), { concurrency: "unbounded" })
    expect(seen).toEqual([])
  }))
