/* oxlint-disable eslint/no-restricted-properties -- the check intercepts these globals */
/** Builds the services of a check, and begins to watch its variables. */
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import type * as Scope from "effect/Scope"
import crypto from "node:crypto"
import { syncBuiltinESMExports } from "node:module"
import { attachedServices } from "../../../../durable/actors/internal/attachments.js"
import { DurableActors, type Node } from "../../../../durable/actors/internal/node.js"
import { inModel } from "../../../../durable/actors/internal/runtime/Mode.js"
import { buildFresh } from "../../../../fibers/Instances.js"
import * as Requests from "../../../../fibers/Requests.js"
import { makeSetting } from "../../../../fibers/settings.js"
import * as Clocks from "../../../../time/Clocks.js"
import * as Globals from "../../../testing/internal/Globals.js"
import type { Application } from "../Application.js"
import { withOutside } from "../Outside.js"
import { isReadOfEffect, withChance } from "../tasks/effectReads.js"
import { callers, isOwnFile, lineHere } from "../tasks/Findings.js"
import { borrow, type Original, originals } from "../tasks/Sources.js"
import { opaque, Variables } from "./Variables.js"

export interface Prepared {
  readonly services: Context.Context<never>
  readonly variables: Variables
}

/** Only the fibers that build the services have one. */
const listener = makeSetting<((kind: Original["kind"]) => void) | undefined>("originalsListener", undefined)

const notify = (kind: Original["kind"]): void => {
  const fiber = Fiber.getCurrent()
  if (fiber !== undefined && Globals.current() === undefined) fiber.getRef(listener)?.(kind)
}

/** A function that the layer captures meanwhile is one that the check intercepts. */
const borrowForLayer = Globals.shared(() => {
  const restore = [borrow(), syncBuiltinESMExports]
  for (const { key, kind, target } of originals.values()) {
    restore.push(Globals.replace<() => unknown>(target, key, (real) => {
      const watched = new Proxy(real, {
        apply: (_, self, args) => {
          notify(kind)
          return Reflect.apply(real, self, args)
        },
        construct: (_, args, made) => {
          if (args.length === 0) notify(kind)
          return Reflect.construct(real, args, made)
        }
      })
      opaque.add(watched)
      return watched
    }))
  }
  syncBuiltinESMExports()
  return restore
})

const chance = {
  fraction: () => Math.random(),
  below: (count: number) => count < 2 ** 48 ? crypto.randomInt(count) : Math.floor(Math.random() * count)
}

/** Effect draws hashes and the ids of spans. */
const isDrawOfEffect = (): boolean =>
  /[/\\]effect[/\\].*(Hash|tracer)\.js$/.test(callers(10).find(({ file }) => !isOwnFile(file))?.file ?? "")

/** Builds the layer on the services that the actors bring along, and returns both. Those use the node of the running task. */
const withAttached = ({ actors, services }: Application) =>
  Effect.flatMap(Effect.context<never>(), (around) => {
    const attached = attachedServices(actors, {
      node: Effect.map(DurableActors, (node) => node) as Effect.Effect<Node>, // each task has one
      mode: {
        ...inModel,
        settled: withOutside((outside) => outside.settled),
        requireRest: (reason) => withOutside((outside) => outside.requireRest(reason))
      },
      ownOf: ownOf(around)
    })
    return Effect.map(Effect.provide(buildFresh(services), attached), (built) => Context.merge(attached, built))
  })

const ownOf = (around: Context.Context<never>) => {
  const own = (context: Context.Context<never>) => Requests.without(context, around)
  opaque.add(own) // the services of the test are none of the application's
  return own
}

/** The Clock and the Random that the layer gets stand for those of the task that uses them. */
const build = (application: Application, problems: Set<string>) =>
  Effect.clockWith((outer) => {
    const { clock, random } = application
    const own = Clocks.make(
      () => Date.now(),
      () => BigInt(Date.now()) * 1_000_000n,
      (duration) => Effect.clockWith((present) => (present === own ? outer : present).sleep(duration))
    )
    opaque.add(own)
    const onUse = (kind: Original["kind"]): void => {
      if (
        kind === "I/O" ||
        (kind === "time" ? clock === "stored" || isReadOfEffect(false) : random === "ids" || isDrawOfEffect())
      ) return
      problems.add(
        `the layer of the services uses ${kind}${lineHere()}. Use a constant, or do that in each call of a stub`
      )
    }
    return Effect.provideService(
      withChance(Effect.provideService(Effect.orDie(withAttached(application)), Clock.Clock, own), chance),
      listener,
      onUse
    )
  })

export const prepare = (application: Application): Effect.Effect<Prepared, never, Scope.Scope> =>
  Effect.acquireUseRelease(Effect.sync(borrowForLayer), () =>
    Effect.gen(function*() {
      const variables = new Variables(application.allow.includes("variables"))
      yield* Effect.addFinalizer(() => Effect.sync(() => variables.close()))
      variables.add("the layer of the services", application.services) // it may have captured a function
      variables.clear()
      const services = yield* build(application, variables.problems)
      for (const { code, declared, name } of application.actors) variables.add(`a value of ${name}`, [code, declared])
      for (const [name, client] of Object.entries(application.clients)) {
        variables.add(`a value of the client ${name}`, client)
      }
      for (const { holds, name } of application.claims) {
        variables.add(`a value of the claim "${name}"`, holds)
      }
      variables.add("a value of the services", services)
      return { services, variables }
    }), (giveBack) => Effect.sync(giveBack))
