/** The inferred types of a gateway's rules. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as Schema from "effect/Schema"
import type { Scope } from "effect/Scope"
import { Actor, DurableActor } from "synod/declare"
import * as ActorGateway from "synod/gateway/ActorGateway"
import { expect, test } from "tstyche"

class Post extends Actor.Message("Post", { text: Schema.String }) {}
class Clear extends Actor.Message("Clear") {}
class Count extends Actor.Request("Count", { success: Schema.Int }) {}
class Users extends Context.Service<Users, { id: string; role: number }>()("Users") {}

const declaration = { messages: [Post, Clear, Count], state: Schema.Int, initial: () => 0 }
const Rooms = DurableActor.expose(DurableActor.make("Room", declaration), { messages: [Post], views: [Count] })
const Boards = DurableActor.expose(DurableActor.make("Board", declaration), { messages: [Clear] })

test("authorize knows the user and the messages, and the app needs the services of the rules", () => {
  const gateway = ActorGateway.make([Rooms, Boards], {
    authenticate: ({ token }) => token === undefined ? undefined : Effect.map(Users, (user) => user),
    authorize: ({ action, message, user }) => {
      expect(user.role).type.toBe<number>()
      if (action === "call") expect(message).type.toBe<Post | Clear>()
      if (action === "watch") expect(message).type.toBe<Count>()
      return true
    }
  })
  expect<Effect.Services<Effect.Success<typeof gateway>>>().type.toBe<HttpServerRequest | Scope | Users>()
})

test("both rules are required, and may return plain values", () => {
  ActorGateway.make([Rooms], {
    authenticate: ({ token }) => token === undefined ? undefined : { id: token, isStaff: true },
    authorize: ({ user }) => user.isStaff
  })
  expect(ActorGateway.make).type.not.toBeCallableWith([Rooms], { authenticate: () => ({ id: "ann" }) })
})
