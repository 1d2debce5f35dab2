import { it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import * as ActorClient from "synod/gateway/ActorClient"
import { WebSocket } from "ws"
import { Add, TillLive, Tills } from "../durable/gateway/pages.js"
import { served } from "../durable/gateway/served.js"
import { expectOwnContexts } from "./requests.js"

it.live("callers that share the socket of a client continue in their own async contexts, after calls and events", () =>
  expectOwnContexts((look) =>
    Effect.gen(function*() {
      const { url } = yield* served(TillLive, Tills)
      const client = yield* ActorClient.make({ url, token: "ann", WebSocket })
      return (user) =>
        Effect.all([
          client.ask(Tills, user, new Add({ by: 1 })),
          look,
          Stream.runForEach(Stream.take(client.events(Tills, user, { after: 0 }), 1), () => look)
        ])
    })
  ))
