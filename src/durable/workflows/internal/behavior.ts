/** Puts the engine together: the type of the executions with its handlers, its pool, and the services that it brings along. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { reply } from "../../../actor/declare/Actor.js"
import { Answered } from "../../../actor/internal/Envelope.js"
import type { Attachment } from "../../actors/internal/attachments.js"
import { classOf } from "../../actors/internal/jobs/Places.js"
import type { Environment } from "../../actors/internal/partition/Environment.js"
import { trustedTypes } from "../../actors/internal/schemas/ActorType.js"
import { draftOf } from "../../actors/internal/step/self.js"
import { attempt } from "./attempt.js"
import { presentation } from "./checks.js"
import { addAliases, moved, routed, routedStart } from "./effect3/routing.js"
import { WorkflowEngine } from "./effectWorkflows.js"
import { CurrentEngine, Engine } from "./Engine.js"
import { type State, typeName, workflowIn } from "./execution/data.js"
import { type Cascade, Execution, type Look, type RefusedStart, Start, type Summary } from "./execution/declaration.js"
import { keepLetter } from "./execution/dropped.js"
import * as handlers from "./execution/handlers.js"
import * as repairs from "./execution/repairs.js"
import { type Handler, type Self, Step } from "./execution/Step.js"
import { workflowEngineOf } from "./methods.js"
import { notifyNeighbours } from "./neighbours.js"
import { failedExecutions } from "./operations/failures.js"
import { operatorOf } from "./operations/operator.js"
import { checkOptions } from "./options.js"
import * as permits from "./permits/handlers.js"
import type { Settings } from "./settings.js"
import { reportStep } from "./transitions.js"

const isPending = <A>(result: A | Effect.Effect<A>): result is Effect.Effect<A> =>
  !(result instanceof Answered) && Effect.isEffect(result)

/** The first step at a node finds its engine, so that later ones need no fiber. */
const engines = new WeakMap<Environment, Engine>()

const ownStatus = ({ state }: Step) => state.status

const start = routedStart(handlers.start)
const look = routed<Look, Summary>(handlers.look, (step, found) => ({ ...step.summaryWith(""), ...found }))
const signal = routed(handlers.signal, (): string | false | null => false)
const interrupt = routed(handlers.interrupt, ownStatus)
const terminate = routed(handlers.terminate, ownStatus)
const resume = routed(handlers.resume, ownStatus)
const join = routed(repairs.join, () => {})

const handlersOf = (self: Self) => {
  const handler = <M, A, B>(handle: Handler<M, A>, resultOf: (value: A, next: State) => B) => {
    const take = (state: State, message: M, engine: Engine, env: Environment) => {
      const { ground: { mode }, settings } = engine
      const now = mode.readTime(() => env.time.now()) ?? 0
      const step = new Step(self, state, { engine, env, mode, settings, now })
      const finish = (value: A): B => {
        if (step.state.event !== state.event) notifyNeighbours(env, self.id)
        mode.forOperators(reportStep)?.(step, state)
        return resultOf(value, step.state)
      }
      const answer = handle(step, message)
      return isPending(answer) ? Effect.map(answer, finish) : finish(answer)
    }
    return (state: State, message: M): B | Effect.Effect<B, never, CurrentEngine> => {
      const { env } = draftOf(self).actor.epoch
      const known = engines.get(env)
      if (known !== undefined) return take(state, message, known, env)
      return Effect.flatMap(CurrentEngine, (engine) =>
        Effect.flatMap(engine.ground.node, (node) => {
          engine.ground.mode.shortcut(engines)?.set(node.env, engine)
          const result = take(state, message, engine, node.env)
          return isPending(result) ? result : Effect.succeed(result)
        }))
    }
  }
  const answering = <M, A>(handle: Handler<M, A>) => handler(handle, (value, next) => reply(value, next))
  const silent = <M>(handle: Handler<M, void>) => handler(handle, (_, next) => next)
  return {
    OnEffect4: silent(() => {}),
    Start: answering(start),
    Look: answering(look),
    Read: answering((step, { from }: { readonly from: number }) => step.page(from)),
    Signal: answering(signal),
    Interrupt: answering(interrupt),
    Terminate: answering(terminate),
    Resume: answering(resume),
    Dismiss: answering(repairs.dismiss),
    Amend: answering(repairs.amend),
    Join: silent(join),
    ChildEnded: silent(handlers.childEnded),
    Begin: answering(handlers.begin),
    Write: answering(handlers.write),
    Rest: answering(handlers.rest),
    Block: answering(handlers.block),
    Troubled: answering(handlers.troubled),
    ItemTroubled: silent(handlers.itemTroubled),
    End: answering(handlers.end),
    Acquire: silent(permits.acquire),
    Grant: silent(permits.granted),
    Release: silent(permits.release),
    Review: silent(permits.review),
    AddAliases: answering(addAliases),
    Moved: silent(moved),
    Fire: silent(handlers.fire),
    Expire: silent(handlers.expire),
    Unclaimed: silent(handlers.unclaimed),
    Dropped: silent(keepLetter),
    CutOff: silent(keepLetter),
    RefusedStart: silent((step, { _tag, ...fields }: RefusedStart) => {
      const started = start(step, new Start(fields))
      return isPending(started) ? Effect.asVoid(started) : undefined
    }),
    Tidy: silent(handlers.tidy),
    Cascade: silent((step, message: Cascade) => step.cascade(message)),
    Quarantined: silent(handlers.quarantined)
  }
}

export const behaviorOf = (settings: Settings) => {
  trustedTypes.add(Execution.declared)
  const attachment: Attachment = {
    pool: { size: settings.maxRunning, groupOf: workflowIn, intake: "Start", className: classOf(typeName, "Run") },
    checkOptions,
    operatorOf,
    tallied: failedExecutions,
    servicesOn: (ground) => {
      const engine = new Engine(settings, ground)
      return Context.add(Context.make(CurrentEngine, engine), WorkflowEngine, workflowEngineOf(engine))
    },
    presentation
  }
  return { ...Execution.on(handlersOf, { Run: attempt }), attachment }
}
