/** The node behind `ActorAdmin`. Import this file dynamically: it loads all the HTTP code. */
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import type { Operated } from "../../../../cluster/internal/admin/handlers.js"
import { Services } from "../../../../cluster/internal/Services.js"
import { DurableActors } from "../node.js"
import { declaration, reportingOf } from "../service.js"

export { mount, serve } from "../../../../cluster/internal/admin/serve.js"

/** Actors on an `ActorNode` share the table of their node. Those on layers of the application are its only service. */
export const operated: Effect.Effect<Operated, never, DurableActors | Scope.Scope> = Effect.gen(function*() {
  const actors = yield* DurableActors
  const { network, node, services: shared } = actors.env.store
  if (shared !== undefined) return { node, network, services: shared }
  const services = new Services(() => actors.env.tasks.now())
  yield* services.attach(declaration, Effect.void, () => Effect.succeed(reportingOf(actors)))
  services.settle()
  return { node, network, services }
})
