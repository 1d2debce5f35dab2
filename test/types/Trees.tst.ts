/** The inferred types of trees of supervisors. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import * as Actor from "synod/actor/Actor"
import type { SpawnError } from "synod/actor/ActorError"
import type { ActorRef } from "synod/actor/ActorRef"
import * as ActorSystem from "synod/actor/ActorSystem"
import * as Mailbox from "synod/actor/Mailbox"
import * as Receptionist from "synod/actor/Receptionist"
import * as Router from "synod/actor/Router"
import * as Supervision from "synod/actor/Supervision"
import { expect, test } from "tstyche"

class Write extends Actor.Message("Write") {}
class Read extends Actor.Request("Read", { success: Schema.Int }) {}
class Disk extends Context.Service<Disk, { readonly open: Effect.Effect<number, "no disk"> }>()("Disk") {}

const Journal = Actor.make("Journal", { messages: [Write], initial: () => Effect.flatMap(Disk, ({ open }) => open) })
  .on({ Write: (n) => n })
const readerOf = (_journal: ActorRef<Write>) =>
  Actor.make("Reader", { messages: [Read], initial: (): Effect.Effect<number, "no index"> => Effect.succeed(0) })
    .on({ Read: (n) => Actor.reply(n, n) })

const Storage = Supervision.group({ strategy: "rest-for-one", children: [{ id: "journal", behavior: Journal }] })
const App = Supervision.group({
  strategy: "one-for-one",
  children: [
    { id: "storage", behavior: Storage },
    { id: "all", behavior: Router.groupOf(Receptionist.key("journals", Journal), { strategy: "broadcast" }) }
  ]
})
  .add(({ storage }) => ({ id: "reader", behavior: readerOf(storage.children.journal) }))
  .add(({ all }) => ({ id: "pool", behavior: Router.poolOf(readerOf(all), { size: 2, strategy: "random" }) }))

test("a tree gives nested refs, and the errors and services of all its actors", () => {
  const started = ActorSystem.supervise(App)
  type Children = Effect.Success<typeof started>["children"]
  expect<keyof Children>().type.toBe<"storage" | "all" | "reader" | "pool">()
  expect<Children["storage"]["children"]["journal"]>().type.toBe<ActorRef<Write>>()
  expect<Children["all"]>().type.toBe<ActorRef<Write>>()
  expect<Children["reader"]>().type.toBe<ActorRef<Read>>()
  expect<Children["pool"]>().type.toBe<ActorRef<Read>>()
  expect<Effect.Error<typeof started>>().type.toBe<SpawnError | "no disk" | "no index">()
  expect<Effect.Services<typeof started>>().type.toBe<Disk | ActorSystem.ActorSystem | Scope.Scope>()
})

test("a child sees only its earlier siblings", () => {
  Storage.add((earlier) => {
    expect<keyof typeof earlier>().type.toBe<"journal">()
    return { id: "reader", behavior: readerOf(earlier.journal) }
  })
})

test("an empty group needs nothing, and a nested one has no mailbox", () => {
  const empty = ActorSystem.spawnGroup(Supervision.group({ strategy: "one-for-one", children: [] }))
  expect<Effect.Error<typeof empty>>().type.toBe<SpawnError>()
  expect<Effect.Services<typeof empty>>().type.toBe<ActorSystem.ActorSystem>()
  expect(Supervision.group).type.not.toBeCallableWith({
    strategy: "one-for-one",
    children: [{ id: "storage", behavior: Storage, mailbox: Mailbox.unbounded }]
  })
})

test("a group of any children is a group", () => {
  expect(Storage).type.toBeAssignableTo<Supervision.Group<ReadonlyArray<Supervision.AnySpec>>>()
})
