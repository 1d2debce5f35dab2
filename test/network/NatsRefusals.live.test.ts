/** A network through NATS continues when the server stops refusing it. */
import { describe, expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import { logged } from "./logged.js"
import { configured, nats } from "./natsServer.js"
import { a, b, serviceOf, text, until } from "./support.js"

const users = (user: string) => `authorization { users = [{ user: me, ${user} }] }`
const allowed = users(`password: pw, permissions: { publish: "synod.>", subscribe: "synod.>" }`)

describe("a NATS server that refuses for a while", () => {
  for (
    const [what, refusing] of Object.entries({
      "the login": users("password: other"),
      "subscriptions": users(`password: pw, permissions: { publish: "synod.>", subscribe: "other.>" }`),
      "messages": users(`password: pw, permissions: { publish: "other.>", subscribe: "synod.>" }`)
    })
  ) {
    it.live(`messages arrive again, in order, after it has refused ${what}`, () => {
      const lines: Array<string> = []
      return Effect.gen(function*() {
        const { reconfigure, url } = yield* configured(allowed)
        const options = { login: { user: "me", password: "pw" } }
        const [one, two] = [yield* serviceOf(nats(a, url, options)), yield* serviceOf(nats(b, url, options))]
        const got: Array<number> = []
        yield* two.join({ node: b, codec: text, receive: (_, message) => got.push(Number(message)) })
        const endpoint = yield* one.join({ node: a, codec: text, receive: () => {} })
        let next = 0
        const sendUntil = (isDone: () => boolean) =>
          until(() => {
            endpoint.send(b, String(next++))
            return isDone()
          })
        yield* sendUntil(() => got.length > 0)
        yield* reconfigure(refusing)
        yield* sendUntil(() => !endpoint.reachable(b) && lines.some((line) => line.includes("Violation")))
        yield* reconfigure(allowed)
        const first = next
        yield* sendUntil(() => got.at(-1)! >= first)
        expect(got).toEqual([...new Set(got)].sort((x, y) => x - y))
      }).pipe(Effect.provide(logged(lines)))
    })
  }
})
