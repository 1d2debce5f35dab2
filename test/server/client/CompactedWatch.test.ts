import { expect, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as HttpClient from "effect/http/HttpClient"
import * as HttpClientResponse from "effect/http/HttpClientResponse"
import * as Stream from "effect/Stream"
import * as Client from "../../../src/server/client/Client.js"
import { going } from "../../virtualTime.js"

it.effect("a watch reports compacted revisions after one round, also if most members are silent", () =>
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

type Greeting = readonly [revision: number, cluster?: string, history?: string]

it.effect.each<{ from?: number; members: Array<Greeting>; outcome: string }>([
  { members: [[5], [0]], outcome: "from revision 5 to 0" },
  { from: 6, members: [[5, "x"], [4, "x"]], outcome: "from revision 5 to 4" },
  { members: [[5, "x"], [5], [5, "y"]], outcome: "has reached cluster y" },
  { members: [[5], [5, "x"], [5], [6, "x"]], outcome: "continues" },
  { members: [[5, "x", "1.2"], [5, "x", "2.3"]], outcome: "continues" },
  { members: [[5, "x", "1.2"], [7, "x", "3.4"]], outcome: "another cluster of the same name" },
  { from: 9, members: [[2, "x"], [3, "x"]], outcome: "continues" }
])("a watch stays in one history: $outcome", ({ from, members, outcome }) =>
  going(
    Effect.gen(function*() {
      const answers = members.map(([revision, cluster, history]) =>
        new Response(
          `event: progress\nid: ${revision}${history ? `@${history}` : ""}\ndata: {"revision":${revision}}\n\n`,
          {
            headers: cluster === undefined ? {} : { "synod-cluster": cluster }
          }
        )
      )
      const last = new Response(`event: change\ndata: {"revision":9,"events":[]}\n\n`)
      const http = HttpClient.make((request) =>
        Effect.succeed(HttpClientResponse.fromWeb(request, answers.shift() ?? last))
      )
      const client = yield* Effect.provideService(Client.make({ endpoints: ["http://a"] }), HttpClient.HttpClient, http)
      const first = Stream.runHead(client.watch({ from }))
      expect(yield* Effect.match(first, { onFailure: String, onSuccess: () => "continues" })).toContain(outcome)
    }),
    500
  ))
