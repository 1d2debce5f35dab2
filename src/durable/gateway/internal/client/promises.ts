/** The client for code without Effect. */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { constVoid } from "effect/Function"
import { isPromiseLike } from "effect/Predicate"
import * as Result from "effect/Result"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { Exposed } from "../../../../actor/declare/internal/exposed.js"
import type { Tagged } from "../../../../actor/declare/internal/messages.js"
import { Cell, throwLater } from "./Cell.js"
import type { Client } from "./client.js"
import { presenceStoreOf } from "./presence.js"
import { closed, errorOf, isDenial } from "./setbacks.js"
import type { Snapshot } from "./streams.js"
import type { PromiseClient, Store } from "./types.js"
import { encode } from "./values.js"

const empty: Snapshot = {}

/** A client keeps the stores of presence of this many actors, even if the page has dropped them. */
const maxKept = 1_000

export const promisesOf = (make: Effect.Effect<Client, never, Scope.Scope>): PromiseClient => {
  const scope = Scope.makeUnsafe()
  const client = Effect.runSync(Scope.provide(make, scope))
  const subscriptions = new Set<() => void>()
  const openStores = new Set<(error: unknown) => void>()

  /** No listener runs after the end. */
  const listen = <A, E>(stream: Stream.Stream<A, E>, onValue: (value: A) => unknown, onError: (error: E) => void) => {
    const controller = new AbortController()
    const end = (): void => {
      if (subscriptions.delete(end)) controller.abort()
    }
    subscriptions.add(end)
    const reading = Stream.runForEach(stream, (value) => {
      const result = subscriptions.has(end) && onValue(value)
      return isPromiseLike(result) ? Effect.promise(() => result) : Effect.void
    })
    void Effect.runPromiseExit(reading, { signal: controller.signal }).then((exit) => {
      if (subscriptions.delete(end) && exit._tag === "Failure") onError(Cause.squash(exit.cause) as E) // or a defect
    })
    return end
  }

  /** Like `listen`, but the closing of the client is an error. */
  const feed = <A>(stream: Stream.Stream<A, unknown>, onValue: (value: A) => void, onError: (error: Error) => void) => {
    const report = (error: unknown): void => {
      if (openStores.delete(report)) onError(error as Error) // a store passes on whatever has ended its stream
    }
    openStores.add(report)
    const end = listen(stream, onValue, report)
    return () => {
      openStores.delete(report)
      end()
    }
  }

  const kept = new Set<object>()
  const keep = (store: object): void => {
    kept.delete(store)
    kept.add(store)
    if (kept.size > maxKept) kept.delete(kept.values().next().value!)
  }

  const storeOf = (type: Exposed, id: string, request: Tagged) =>
    new Cell(empty, ({ getSnapshot, set }) => {
      const show = (next: Snapshot) =>
        set("view" in next || isDenial(next.error) ? next : { ...getSnapshot(), ...next })
      const end = feed(client.snapshots(type, id, request), show, (error) => show({ error }))
      return () => {
        end()
        set(empty)
      }
    })

  const stores = new WeakMap<Exposed, ReturnType<typeof weakCache<Store<unknown>>>>()
  const cached = (type: Exposed, key: string, makeStore: () => Store<unknown>) => {
    if (!stores.has(type)) stores.set(type, weakCache())
    return stores.get(type)!(key, makeStore) as never // the key decides the type of its store
  }

  return {
    ask: (...call) => Effect.runPromise(client.ask(...call)),
    tell: (...call) => Effect.runPromise(client.tell(...call)),
    events: (type, id, { onError = throwLater, onEvent, ...options }) => {
      const { release, stream } = client.read(type, id, options)
      const end = listen(stream, ({ event, number }) => onEvent(event, number), onError)
      return () => {
        end()
        release()
      }
    },
    watch: (type, id, view) => {
      const key = Result.getOrElse(Result.map(encode(type, id, view), ({ request }) => JSON.stringify(request)), String)
      return cached(type, key, () => storeOf(type, id, view))
    },
    presence: (type, id) =>
      cached(
        type,
        JSON.stringify(["presence", id]),
        () =>
          presenceStoreOf(client.attendance(type, id), {
            start: (task, onError) => feed(Stream.fromEffect(task), constVoid, onError),
            keep
          })
      ),
    status: client.statusCell,
    close: () => {
      for (const end of subscriptions) end()
      const closing = Effect.runPromise(Scope.close(scope, Exit.void))
      for (const report of Array.from(openStores)) report(errorOf(closed, String))
      return closing
    }
  }
}

/** Keeps a value as long as anybody else does. A render asks for a store, and may never subscribe to it. */
const weakCache = <A extends object>() => {
  const values = new Map<string, WeakRef<A>>()
  const registry = new FinalizationRegistry<string>((key) => values.get(key)?.deref() ?? values.delete(key))
  return (key: string, make: () => A): A => {
    let value = values.get(key)?.deref()
    if (value === undefined) {
      values.set(key, new WeakRef(value = make()))
      registry.register(value, key)
    }
    return value
  }
}
