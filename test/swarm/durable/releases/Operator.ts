/** The calls of an operator, and the laws about what the store holds at the end: messages, kept states and events. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../src/durable/actors/DurableActors.js"
import type { Cluster } from "../Cluster.js"
import { day, type Stage } from "../Setting.js"
import { type Account, chainOf } from "./Account.js"
import { type Application, knows, type Operation } from "./Application.js"
import type { Fleet } from "./Fleet.js"
import { programOf } from "./program.js"
import { type Release, rowsOf, shapeOf, type State } from "./Release.js"

export const rareEvents = [
  "a waiting message is discarded",
  "an unknown message is a dead letter",
  "a value is kept aside",
  "a subscriber skips an event",
  "a migration is finished"
]

const all = <A, E, R>(stream: Stream.Stream<A, E, R>) => Effect.map(Stream.runCollect(stream), (items) => [...items])

type Check = Effect.Effect<string | undefined, Error, DurableActors.DurableActors>

export class Operator {
  constructor(
    private readonly stage: Stage,
    private readonly cluster: Cluster,
    private readonly fleet: Fleet,
    private readonly application: Application
  ) {}

  /** Returns the obstacle that a check finds at a node, or why it has failed. */
  private at(check: Check, node?: string): Effect.Effect<string | undefined> {
    const { cluster, stage: { draws, setting: { hosts } } } = this
    const result = Effect.catch(check, ({ message }) => Effect.succeed(message))
    return Effect.map(
      Effect.suspend(() => cluster.at(node ?? draws.pick(hosts), result)),
      Option.getOrElse(() => "its node has ended")
    )
  }

  /** Discards the waiting messages, unless the hosts make them dead letters. */
  tidy(release: Release): Effect.Effect<string | undefined> {
    const { application: { operations }, fleet, stage: { count, isHealed, tell } } = this
    return this.at(Effect.gen(function*() {
      const isCalm = isHealed()
      for (const { json, key, kind } of yield* all(DurableActors.waitingMessages)) {
        const operation = operations[(JSON.parse(json!) as { readonly operation: number }).operation]!
        if (knows(release, operation) && isCalm) return `${json} is listed as waiting, and the hosts can read it`
        if (knows(release, operation) || fleet.deadLetterUnknownAfter !== undefined && operation.millis < day) continue
        tell(`the operator discards the ${kind} ${json}`)
        operation.fate = "discarded"
        if (yield* DurableActors.discard(key)) count("a waiting message is discarded")
      }
      return undefined
    }))
  }

  /** All hosts have this release, and it can read all states. */
  migrate(release: Release): Effect.Effect<void> {
    const { application, stage: { count, eventually, tell } } = this
    return Effect.forEach(programOf(release).types.values(), (type) =>
      Effect.gen({ self: this }, function*() {
        const accounts = application.accountsOf([type.name])
        for (const account of accounts) account.expose(release)
        const finish = Effect.gen(function*() {
          yield* Stream.runForEach(
            DurableActors.migrate(type),
            (progress) => Effect.sync(() => tell(`migrate: ${JSON.stringify(progress)}`))
          )
          const status = yield* DurableActors.migrationStatus(type)
          return status.isFinished ? undefined : `the stream has ended at ${JSON.stringify(status)}`
        })
        yield* eventually("a migration is finished", this.at(finish))
        count("a migration is finished")
        for (const account of accounts) {
          account.finishMigration(release)
        }
        for (const one of application.operations) {
          if (one.parent && one.account.type === type.name) {
            one.converted = release.version
          }
        }
      }), { discard: true })
  }

  /** Names a stored message that was neither handled, nor is due later, nor was discarded, nor made a dead letter for a reason. */
  unsettled(account: Account): Effect.Effect<string | undefined> {
    const { application: { executions, operations }, stage: { count, violation } } = this
    // a long job may have been running at three kills. It must then take effect when it is sent again
    const resent = Effect.tap(
      all(DurableActors.deadLetters),
      (deadLetters) =>
        Effect.forEach(
          deadLetters.filter(({ cause }) => cause.includes("quarantined")),
          ({ key }) => Effect.ignore(DurableActors.resend(key, { force: true }))
        )
    )
    return this.at(
      Effect.zipWith(resent, all(DurableActors.reminders), (deadLetters, reminders) => {
        const chain = chainOf(account.floor)
        const taken = executions.filter(({ isWrite, step }) => isWrite && chain.includes(step)).map((one) =>
          one.operation
        )
        const wrong = taken.find((one, i) => one.fate === "refused" || one.kind !== "confirm" && taken.indexOf(one) < i)
        if (wrong !== undefined) {
          violation("a message takes effect at most once, and not if it is refused", `${wrong.id}`)
        }
        const stranded = operations.find((one) =>
          one.account === account && one.isExposed && chainOf(one.parent![0].floor).includes(one.parent![1]) &&
          one.millis < day && !taken.includes(one)
        )
        if (stranded !== undefined) return `the ${stranded.kind} ${stranded.id} for ${account} is stranded by a deploy`
        const missing = operations.filter((one) =>
          one.account === account && one.parent && chainOf(one.parent[0].floor).includes(one.parent[1]) &&
          one.fate !== "discarded" && !taken.includes(one) &&
          !(one.millis === day && reminders.some(({ name }) => name === `${one.id}`))
        )
        const dead = deadLetters.filter(({ id, type }) => id === account.id && type === account.type)
        const lost = missing.find((one) => !this.mayDie(one)) ?? missing[dead.length]
        if (lost === undefined && dead.length > 0) count("an unknown message is a dead letter")
        return lost &&
          `the ${lost.kind} ${lost.id} for ${account} is missing. Dead letters: ${dead.map(({ cause }) => cause)}`
      })
    )
  }

  private mayDie(operation: Operation): boolean {
    const { deadLetterUnknownAfter, starts } = this.fleet
    const shapes = operation.writers.map(shapeOf)
    const born = starts.findIndex(({ release }) => shapes.includes(shapeOf(release)))
    return starts.some(({ outcome, release }) => {
      const ready = starts.findIndex((start) => start.release === release && start.outcome === "ready")
      return outcome !== "refused" && !knows(release, operation) &&
        (deadLetterUnknownAfter !== undefined || release.removed.includes(operation.tag) || ready < 0 || born < ready)
    })
  }

  /** Names a value that a step could not carry, and that no kept state has. */
  unkept(release: Release, account: Account): Effect.Effect<string | undefined> {
    const { floor } = account
    const converted = floor.converted === release.version ? [account.migrated(floor, release)] : []
    const aside = [...chainOf(floor), ...converted].flatMap((step) => step.aside)
    if (aside.length > 0) this.stage.count("a value is kept aside")
    return this.at(Effect.map(all(DurableActors.keptStates(programOf(release).types.get(account.type)!)), (states) => {
      const texts = states.filter(({ id }) => id === account.id).map(({ json }) => json)
      const kept = texts.map((json) => rowsOf(JSON.parse(json!) as State))
      const lost = aside.find(({ field: { id, name }, row, value }) =>
        !kept.some((rows) => [name, `f${id}`, `new${id}`].some((one) => rows.get(row)?.[one] === value))
      )
      if (new Set(texts).size < texts.length) return `a state of ${account} is kept twice`
      return lost && `${lost.field.name} of "${lost.row}" of ${account} was ${lost.value}`
    }))
  }

  /** Names the difference between the events that a node gets, and those that its release knows. */
  unheard(node: string, account: Account): Effect.Effect<string | undefined> {
    const { release } = this.fleet.at(node)!
    const [type, chain] = [programOf(release).types.get(account.type), chainOf(account.floor)]
    const published = this.application.executions.flatMap(({ event, step }) =>
      event && chain.includes(step) ? [event] : []
    )
    const expected = published.flatMap(({ _tag, step }, i) =>
      release.events.includes(_tag) ? [`${i + 1} ${_tag} ${step}`] : []
    )
    if (type === undefined || expected.length === 0) return Effect.succeed(undefined)
    if (expected.length < published.length) this.stage.count("a subscriber skips an event")
    return this.at(
      Effect.gen(function*() {
        const events = yield* all(
          Stream.take(
            DurableActor.events(yield* DurableActor.ref(type, account.id), { after: 0, skipUnknown: true }),
            expected.length
          )
        )
        const got = events.map(({ event: { _tag, step }, number }) => `${number} ${_tag} ${step}`)
        return `${got}` === `${expected}` ? undefined : `${node} gets ${got} of ${account}, and not ${expected}`
      }),
      node
    )
  }
}
