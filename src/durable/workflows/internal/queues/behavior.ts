/** Puts the queues together: their type of actors with its handlers, and the services that it brings along. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { createHash } from "node:crypto"
import { reply } from "../../../../actor/declare/Actor.js"
import type { Attachment, Ground } from "../../../actors/internal/attachments.js"
import { inboxOf } from "../../../actors/internal/calls/Inbox.js"
import type { Node } from "../../../actors/internal/node.js"
import { trustedTypes } from "../../../actors/internal/schemas/ActorType.js"
import { draftOf } from "../../../actors/internal/step/self.js"
import { queuePrefix } from "../execution/data.js"
import { notifyNeighbours } from "../neighbours.js"
import { Queue, type Self, type State } from "./declaration.js"
import { listItems } from "./listing.js"
import { ReadAhead } from "./ReadAhead.js"
import { servicesOf } from "./services.js"
import type { Settings } from "./settings.js"
import { Step } from "./Step.js"
import { excuse } from "./Suspects.js"

class CurrentGround extends Context.Service<CurrentGround, Ground>()("synod/ActorQueues/Ground") {}

/**
 * The receipts of the SQL inbox know an item by its position, and they can outlast the queue: after a purge, or beside the store
 * of a test. So with the inbox, each new queue counts from another number.
 */
const started = (self: Self, state: State): State => {
  const { env } = draftOf(self).actor.epoch
  if (inboxOf(env) === undefined) return state
  return { ...state, counter: createHash("sha256").update(env.unique()).digest().readUIntBE(0, 6) }
}

const readAheadOf = ({ hosting }: Node, self: Self): ReadAhead | undefined => {
  const draft = draftOf(self)
  const actor = hosting.partitions.get(draft.actor.epoch.partition)?.actors.get(draft.actor.key)
  return actor && new ReadAhead(actor, draft.part(hosting.named.collections).changes)
}

export const behaviorOf = (settings: Settings) => {
  trustedTypes.add(Queue.declared)
  const run = <A>(self: Self, state: State, handle: (step: Step) => Effect.Effect<A>) =>
    Effect.gen(function*() {
      const ground = yield* CurrentGround
      const node = yield* ground.node
      const host = ground.mode.ofHost(node)
      const ahead = host && readAheadOf(host, self)
      const step = new Step(self, state.counter === 0 ? started(self, state) : state, settings, ahead)
      const found = yield* self.collections.ready.size
      yield* step.givenUp.noticeEarlierHosts()
      const value = yield* handle(step)

      if (step.state.event !== state.event) notifyNeighbours(node.env, self.id)
      const name = self.id.startsWith(queuePrefix) ? self.id.slice(queuePrefix.length) : self.id
      host?.hosting.named.waitingItems.record(draftOf(self), { name, found, added: step.added, removed: step.removed })
      return { value, next: step.state }
    })
  const behavior = Queue.on((self) => {
    const answer = <A>(state: State, handle: (step: Step) => Effect.Effect<A>) =>
      Effect.map(run(self, state, handle), ({ next, value }) => reply(value, next))
    return {
      Offer: (state, message) => answer(state, (step) => step.offer(message)),
      Take: (state, message) => answer(state, (step) => step.take(message)),
      Renew: (state, message) =>
        answer(state, (step) => Effect.tap(step.renew(message), excuse(self.collections, message))),
      Settle: (state, message) => answer(state, (step) => step.settle(message)),
      SettleAndTake: (state, message) =>
        answer(state, (step) => Effect.andThen(step.settle(message), step.take(message))),
      Withdraw: (state, message) => answer(state, (step) => step.withdraw(message)),
      RetryItem: (state, message) => Effect.map(run(self, state, (step) => step.retry(message)), ({ next }) => next),
      Due: (state, message) => Effect.map(run(self, state, (step) => step.due(message)), ({ next }) => next)
    }
  })
  const attachment: Attachment = {
    insteadOfDiscard: "To stop an item, terminate its execution, or withdraw it as `synod actors due` shows",
    listItems,
    servicesOn: (ground) => Context.add(servicesOf(ground, settings), CurrentGround, ground)
  }
  return { ...behavior, attachment }
}
