/** The calls of an operator for executions. Each change is logged with the operator's name, like those of other actors. */
import * as Effect from "effect/Effect"
import type { ExecutionName } from "../../../../cluster/contract/actors/executions.js"
import { safe } from "../../../../core/internal/safeText.js"
import type { WorkflowOperator } from "../../../actors/internal/attachments.js"
import { textOf } from "../../../actors/internal/errors.js"
import type { Node } from "../../../actors/internal/node.js"
import { hasEnded, quote, type State } from "../execution/data.js"
import { Interrupt, Resume, Terminate } from "../execution/declaration.js"
import { guard } from "./guards.js"
import { list, oldestWaits } from "./lists.js"
import { describe } from "./reads.js"
import { repairMany, type Singles } from "./repairMany.js"
import { dismiss, isResumable, previewOf, restart, resumeOnce, retry } from "./repairs.js"
import { signal } from "./signals.js"
import { ask, conflict, findStored, missing, nameIn, storedOf, subjectOf } from "./stored.js"

/** Returns whether there was anything to do. It reads the store first, so a mistyped id wakes no actor. */
const steer = (
  node: Node,
  name: ExecutionName,
  message: Interrupt | Resume | Terminate,
  isNeeded: (state: State) => boolean
) =>
  Effect.gen(function*() {
    const stop = message._tag === "Resume" ? undefined : message
    const stored = yield* storedOf(node, name, stop)
    const { state } = stored
    const isStopped = message._tag === "Terminate" ? state.status === "terminated" : state.isInterrupted
    if (stop !== undefined && stored.wasWaiting === true && isStopped) return true
    if (state.status === "early") {
      return yield* conflict(`${subjectOf(name)} has signals, but has not started. A purge of its actor deletes them`)
    }
    if (hasEnded(state.status) || !isNeeded(state)) return false
    // all three answer with the status that they have found
    const found = yield* ask(stored, message)
    return found === "absent" || found === "early" ? yield* missing(name) : !hasEnded(found)
  })

/** An execution that this node cannot read is named without its key. */
const identify = (node: Node, name: ExecutionName) =>
  findStored(node, name).pipe(
    Effect.map((found) =>
      found === undefined || found.state.status === "terminated" ? null : { ...name, key: found.state.key ?? null }
    ),
    Effect.catchTag("OperationRefused", () => Effect.succeed({ ...name, key: null }))
  )

export const operatorOf = (node: Node, by: string): WorkflowOperator => {
  const { tasks } = node.env
  const log = (what: string, result: string) =>
    Effect.sync(() => tasks.run(Effect.logInfo(safe(`durable actors: ${what}, by ${by}: ${result}`))))
  const logged = <E>(what: string, effect: Effect.Effect<boolean, E>): Effect.Effect<boolean, E> =>
    Effect.onExit(
      effect,
      (exit) => log(what, exit._tag === "Failure" ? textOf(exit.cause) : exit.value ? "done" : "nothing to do")
    )
  const singles: Singles = {
    list: (query) => list(node, query),
    oldestWaits: () => oldestWaits(node),
    describe: (query) => describe(node, query),
    identify: (actorId) => identify(node, nameIn(actorId)),
    interrupt: (name) =>
      logged(
        `interrupt ${subjectOf(name)}`,
        steer(node, name, new Interrupt({ isUnsafe: false }), ({ isInterrupted }) => !isInterrupted)
      ),
    terminate: (name) => logged(`terminate ${subjectOf(name)}`, steer(node, name, new Terminate({}), () => true)),
    resume: ({ force = false, ...name }) =>
      logged(
        `resume ${subjectOf(name)}${force ? " with force" : ""}`,
        steer(node, name, new Resume({ force }), isResumable)
      ),
    resumeOnce: (stored) => logged(`resume ${subjectOf(nameIn(stored.target.id))}`, resumeOnce(stored)),
    signal: (input) => logged(`signal ${quote(input.name)} to ${subjectOf(input)}`, signal(node, input)),
    retry: (input) => logged(`retry the compensations of ${subjectOf(input)}`, retry(node, input)),
    dismiss: (input) => logged(`dismiss ${subjectOf(input)}`, dismiss(node, input)),
    previewRestart: (input) => Effect.flatMap(storedOf(node, input), (stored) => previewOf(stored, input)),
    restart: (input) =>
      logged(
        `restart ${subjectOf(input)}${input.from === undefined ? "" : ` from ${quote(input.from)}`}${
          input.force === true ? " with force" : ""
        }`,
        restart(node, input)
      ),
    guard: (repair) => Effect.tapError(guard(node, repair), ({ message }) => log(repair.action, message))
  }
  return { ...singles, repairMany: (input) => repairMany(node, singles, input) }
}
