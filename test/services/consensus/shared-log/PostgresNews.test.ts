/** Notifications are only a hint, so a log continues without them. */
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as TestClock from "effect/testing/TestClock"
import { sqlError } from "synod/postgres/client"
import * as Notifications from "synod/services/consensus/internal/shared-log/postgres/notifications"

it.effect("a client that cannot listen warns once, and tries again", () =>
  Effect.gen(function*() {
    let attempts = 0
    const listen = () => Effect.suspend(() => Effect.fail(sqlError(`refusal ${++attempts}`)))
    const lines: Array<string> = []
    const logger = Logger.make(({ logLevel, message }) => lines.push(`${logLevel.toUpperCase()} ${String(message)}`))
    yield* Effect.provide(
      Notifications.make({ listen, run: () => Effect.succeed([]) }, "news"),
      Logger.layer([logger], { mergeWithExisting: true })
    )
    yield* TestClock.adjust("10 seconds")
    expect(attempts).toBeGreaterThan(3)
    expect(lines).toEqual([expect.stringMatching(/^WARN shared log: no notifications from PostgreSQL \(refusal 1\)/)])
  }))

it.effect("a client that never hears its tests announces no appends and seldom listens, until one arrives", () =>
  Effect.gen(function*() {
    const [listeners, sent] = [new Array<(payload: string) => void>(), new Array<string>()]
    let isForwarded = false
    const news = yield* Notifications.make({
      listen: (_, hear) => Effect.suspend(() => (listeners.push(hear), Effect.never)),
      run: (_statement, _channel, payload) =>
        Effect.sync(() => {
          sent.push(String(payload))
          if (isForwarded) { for (const one of [String(payload), "other here"]) listeners.at(-1)!(one) }
          return []
        })
    }, "news")
    for (const position of [1, 2]) {
      yield* TestClock.adjust("5 minutes")
      news.tell("log", position)
      isForwarded = true
    }
    yield* TestClock.adjust("1 second")
    expect(sent.flatMap((payload) => /log \d/.exec(payload) ?? [])).toEqual(["log 2"])
    expect(listeners).toHaveLength(5)
  }))
