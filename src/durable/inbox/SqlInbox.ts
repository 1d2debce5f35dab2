/**
 * Joins durable actors and workflows to the PostgreSQL transactions of an application. A message that you add to a transaction
 * takes effect once if that commits, and never otherwise. Background work changes your tables exactly once.
 *
 * @since 0.7.0
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import { SqlClient } from "effect/sql/SqlClient"
import type { SqlError } from "effect/sql/SqlError"
import type { Tagged } from "../../actor/Actor.js"
import { clampedMillis } from "../../fibers/clamping.js"
import { DurableActors } from "../actors/internal/node.js"
import { assertKnown } from "../actors/internal/stores/options.js"
import type { Behavior, Type } from "../actors/internal/types.js"
import type { Address, RowOptions, Task } from "../tasks/Task.js"
import type { AnyDeferred, AnyWorkflow } from "../workflows/internal/effectWorkflows.js"
import { behaviorOf, inSchemaOf, insert } from "./internal/behavior.js"
import { bodyOf } from "./internal/body.js"
import { once as changeOnce } from "./internal/once.js"
import { flush as flushTable } from "./internal/polls.js"
import * as schema from "./internal/schema.js"
import { type Insertion, insertionOf, insertionOfAll, tableOf, textOf } from "./internal/Table.js"
import { addTaskBodies, addTaskBody, cancelTaskBody } from "./internal/tasks.js"
import { interruptBody, signalBody, startBody } from "./internal/workflows.js"

/**
 * @since 0.7.0
 * @category models
 */
export interface Options {
  /**
   * How long an empty inbox is left alone. One host of the cluster polls. Defaults to 50 milliseconds. After 10 seconds without
   * a row it is at least 500 milliseconds, until the next row.
   */
  readonly pollInterval?: Duration.Input | undefined
}

/**
 * Add this to the actors of a node. It delivers the messages of committed transactions, and deletes the receipts of `once`.
 * Calls without an answer, such as `tell` and `Task.add`, then join an open transaction. A host dies at its start if it lacks a right
 * on the inbox, or if that is not the inbox of its store. Throws a `RangeError` for an invalid option.
 *
 * @since 0.7.0
 * @category constructors
 */
export const actor = (options: Options = {}): Behavior<never, unknown, unknown, SqlClient> => {
  assertKnown("the SQL inbox", options, ["pollInterval"])
  const millis = clampedMillis(options.pollInterval ?? 50)
  if (!Number.isFinite(millis) || millis < 1) {
    throw new RangeError(`the SQL inbox: pollInterval must be finite and at least 1 ms, got ${millis}`)
  }
  // its handlers need only the client, and the services that it brings along
  return behaviorOf(millis) as unknown as Behavior<never, unknown, unknown, SqlClient>
}

/**
 * Names the schema of the inbox, in place of the variable `SYNOD_INBOX_SCHEMA` or the default `synod_inbox`. Provide it wherever
 * you provide the `SqlClient`: to the node, and to the code that adds messages. Throws a `RangeError` for an invalid name.
 *
 * @since 0.8.0
 * @category layers
 */
export const layerSchema = (name: string): Layer.Layer<never> =>
  Layer.succeed(schema.InboxSchema, schema.checkedName(name))

/**
 * The statement that creates the schema `synod_inbox` and its tables, for your migration tool. It may be repeated.
 *
 * @since 0.7.0
 * @category migrations
 */
export const migration: string = schema.migrationIn(schema.defaultSchema)

/**
 * Returns `migration` for a schema with another name. Throws a `RangeError` for an invalid name.
 *
 * @since 0.8.0
 * @category migrations
 */
export const migrationFor = (name: string): string => schema.migrationIn(schema.checkedName(name))

/**
 * Executes the migration for the chosen schema. Several processes may do that at the same time.
 *
 * @since 0.7.0
 * @category migrations
 */
export const migrate: Effect.Effect<void, SqlError, SqlClient> = Effect.gen(function*() {
  const sql = yield* SqlClient
  yield* sql.unsafe(schema.migrationIn(yield* schema.schemaName)).unprepared
})

const add = (body: string) => Effect.flatMap(SqlClient, (sql) => insert(sql, insertionOf(body)))

/**
 * Adds a message for an actor to the open transaction. It needs no node. Outside of a transaction, the message commits at once.
 *
 * @since 0.7.0
 * @category messages
 */
export const send = <M extends Tagged>(
  type: Type<M>,
  id: string,
  message: NoInfer<M>
): Effect.Effect<void, SqlError, SqlClient> => Effect.flatMap(bodyOf(type, id, message), add)

/**
 * Adds a task to the open transaction. It needs no node. `after` counts from the commit.
 * It dies if the payload is larger than a message may be.
 *
 * @since 0.8.0
 * @category messages
 */
export const addTask = <A>(
  task: Task<A>,
  payload: NoInfer<A>,
  options: RowOptions = {}
): Effect.Effect<void, SqlError, SqlClient> => Effect.flatMap(addTaskBody(task.definition, payload, options), add)

/**
 * Adds many tasks to the open transaction, in their order and with one statement. It checks all before it adds one.
 *
 * @since 0.9.0
 * @category messages
 */
export const addTasks = <A>(
  task: Task<A>,
  items: Iterable<RowOptions & { readonly payload: NoInfer<A> }>
): Effect.Effect<void, SqlError, SqlClient> =>
  Effect.gen(function*() {
    yield* insert(yield* SqlClient, insertionOfAll(yield* addTaskBodies(task.definition, items)))
  })

/**
 * Adds the cancellation of a task to the open transaction. It follows an addition that has committed before, or that is in the
 * same transaction. It needs no node. It becomes a dead letter if the address lacks the task's serial key.
 *
 * @since 0.8.0
 * @category messages
 */
export const cancelTask = <A>(task: Task<A>, address: Address): Effect.Effect<void, SqlError, SqlClient> =>
  Effect.flatMap(cancelTaskBody(task.definition, address), add)

type PayloadOf<W extends AnyWorkflow> = Parameters<W["executionId"]>[0]

/**
 * Adds the start of a workflow to the open transaction, and returns the id of the execution. It needs no node.
 *
 * @since 0.7.0
 * @category messages
 */
export const start = <W extends AnyWorkflow>(
  workflow: W,
  payload: PayloadOf<W>
): Effect.Effect<string, SqlError, SqlClient> =>
  Effect.flatMap(startBody(workflow, payload), ({ body, executionId }) => Effect.as(add(body), executionId))

type SignalOf<A, E> = AnyDeferred & {
  readonly successSchema: { readonly Type: A }
  readonly errorSchema: { readonly Type: E }
}

/**
 * Adds the result of a `DurableDeferred` to the open transaction. It takes the options of `DurableDeferred.done`, and needs no node.
 *
 * @since 0.7.0
 * @category messages
 */
export const signal = <A, E>(
  deferred: SignalOf<A, E>,
  options: { readonly token: string; readonly exit: NoInfer<Exit.Exit<A, E>> }
): Effect.Effect<void, SqlError, SqlClient> => Effect.flatMap(signalBody(deferred, options.token, options.exit), add)

/**
 * Adds the interruption of an execution to the open transaction. It follows a start that has committed before, or that is in the
 * same transaction. It does nothing if the execution does not exist or has ended, and needs no node. In place of the id it takes
 * the idempotency key, unless that looks like an id: 32 hexadecimal digits.
 *
 * @since 0.8.0
 * @category messages
 */
export const interrupt = (workflow: AnyWorkflow, executionId: string): Effect.Effect<void, SqlError, SqlClient> =>
  Effect.flatMap(interruptBody(workflow, executionId), add)

/**
 * An `INSERT` for another client than Effect's. `pg` takes the whole object. A template tag, as in Drizzle and Prisma, takes
 * `strings` and `values`.
 *
 * @since 0.7.0
 * @category models
 */
export interface Statement {
  readonly text: string
  readonly values: Array<string>
  readonly strings: TemplateStringsArray
}

const inChosenSchema = (insertion: Insertion): Effect.Effect<Statement> =>
  Effect.map(schema.schemaName, (name) => {
    const parts = insertion.parts.map((part) => schema.inSchema(name, part))
    return { text: textOf(parts), values: insertion.values, strings: Object.assign([...parts], { raw: parts }) }
  })

const statementOf = (body: string): Effect.Effect<Statement> => inChosenSchema(insertionOf(body))

/**
 * Returns the statement that `send` executes.
 *
 * @since 0.7.0
 * @category statements
 */
export const sendStatement = <M extends Tagged>(
  type: Type<M>,
  id: string,
  message: NoInfer<M>
): Effect.Effect<Statement> => Effect.flatMap(bodyOf(type, id, message), statementOf)

/**
 * Returns the statement that `addTask` executes.
 *
 * @since 0.8.0
 * @category statements
 */
export const addTaskStatement = <A>(
  task: Task<A>,
  payload: NoInfer<A>,
  options: RowOptions = {}
): Effect.Effect<Statement> => Effect.flatMap(addTaskBody(task.definition, payload, options), statementOf)

/**
 * Returns the statement that `addTasks` executes. It has two parameters, whatever the number of tasks.
 *
 * @since 0.9.0
 * @category statements
 */
export const addTasksStatement = <A>(
  task: Task<A>,
  items: Iterable<RowOptions & { readonly payload: NoInfer<A> }>
): Effect.Effect<Statement> =>
  Effect.flatMap(addTaskBodies(task.definition, items), (bodies) => inChosenSchema(insertionOfAll(bodies)))

/**
 * Returns the statement that `cancelTask` executes.
 *
 * @since 0.8.0
 * @category statements
 */
export const cancelTaskStatement = <A>(task: Task<A>, address: Address): Effect.Effect<Statement> =>
  Effect.flatMap(cancelTaskBody(task.definition, address), statementOf)

/**
 * Returns the statement that `start` executes.
 *
 * @since 0.7.0
 * @category statements
 */
export const startStatement = <W extends AnyWorkflow>(workflow: W, payload: PayloadOf<W>): Effect.Effect<Statement> =>
  Effect.flatMap(startBody(workflow, payload), ({ body }) => statementOf(body))

/**
 * Returns the statement that `signal` executes.
 *
 * @since 0.7.0
 * @category statements
 */
export const signalStatement = <A, E>(
  deferred: SignalOf<A, E>,
  options: { readonly token: string; readonly exit: NoInfer<Exit.Exit<A, E>> }
): Effect.Effect<Statement> => Effect.flatMap(signalBody(deferred, options.token, options.exit), statementOf)

/**
 * Returns the statement that `interrupt` executes.
 *
 * @since 0.8.0
 * @category statements
 */
export const interruptStatement = (workflow: AnyWorkflow, executionId: string): Effect.Effect<Statement> =>
  Effect.flatMap(interruptBody(workflow, executionId), statementOf)

/**
 * Runs `change` in a transaction, unless an earlier attempt of this job, activity or queue item has committed it. `name` tells
 * the changes of one such piece of work apart, so it dies if its attempt has committed that name before. If `change` fails, it is
 * rolled back, and a retry runs it again. After a lost connection, a deadlock or a serialization failure, the transaction is repeated.
 *
 * These transactions use about half of the pool, and leave the rest to your application.
 *
 * @since 0.7.0
 * @category combinators
 */
export const once: <A, E, R>(name: string, change: Effect.Effect<A, E, R>, options?: {
  /**
   * The isolation level of the transaction. Defaults to that of the database.
   *
   * @since 0.8.0
   */
  readonly isolation?: "read committed" | "repeatable read" | "serializable" | undefined
}) => Effect.Effect<void, E, R | SqlClient> = changeOnce

/**
 * Delivers the messages that have committed, and waits until their actors have handled them. It does not wait for the workflows
 * that they start. It is meant for tests: under a `TestClock`, nothing else delivers them.
 *
 * @since 0.7.0
 * @category testing
 */
export const flush: Effect.Effect<void, never, SqlClient | DurableActors> = Effect.gen(function*() {
  const node = yield* DurableActors
  yield* inSchemaOf(node.env, flushTable(node, tableOf(yield* SqlClient)))
})
