import * as HttpClient from "@effect/platform/HttpClient"
import * as HttpClientResponse from "@effect/platform/HttpClientResponse"
import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Client from "../../src/client/Client.js"
import { going } from "../virtualTime.js"

it.scoped("a watch reports compacted revisions after one round, also if most members are silent", () =>
  going(
    Effect.gen(function*() {
      const asked: Array<string> = []
      const data = JSON.stringify({ _tag: "Compacted", wanted: 1, floor: 5, message: "compacted" })
      const headers = { "content-type": "text/event-stream" }
      const http = HttpClient.make((request, { host }) => {
        asked.push(host)
        const response = new Response(`event: compacted\ndata: ${data}\n\n`, { headers })
        return host === "a" ? Effect.succeed(HttpClientResponse.fromWeb(request, response)) : Effect.never
      })
      const endpoints = ["a", "b", "c", "d"].map((host) => `http://${host}`)
      const client = yield* Effect.provideService(Client.make({ endpoints }), HttpClient.HttpClient, http)
      expect(yield* Effect.flip(Stream.runDrain(client.watch({ from: 1 })))).toMatchObject({ _tag: "Compacted" })
      expect(asked.join("")).toBe("abcda")
    }),
    500
  ))
