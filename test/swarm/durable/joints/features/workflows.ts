/**
 * Workflows. Each round starts executions of random programs, whose activities call the specimen. The limits of the engine are
 * so small that runs wait for slots, leave the memory, and are replayed. A few fixed cases run beside them.
 *
 * Release 1 has version 1 without its patches. The later ones add the patches, and version 2.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as DurableActor from "../../../../../src/durable/actors/DurableActor.js"
import * as DurableActors from "../../../../../src/durable/actors/DurableActors.js"
import { actorKey, partitionOf } from "../../../../../src/durable/actors/internal/rows/rowKeys.js"
import * as ActorQueues from "../../../../../src/durable/workflows/ActorQueues.js"
import * as ActorRateLimits from "../../../../../src/durable/workflows/ActorRateLimits.js"
import * as ActorWorkflows from "../../../../../src/durable/workflows/ActorWorkflows.js"
import { hasEnded, type State, typeName } from "../../../../../src/durable/workflows/internal/execution/data.js"
import { type CutOff, type Dropped, Read } from "../../../../../src/durable/workflows/internal/execution/declaration.js"
import { together } from "../../../workloads/callers.js"
import type { Finding } from "../../Finding.js"
import type { Feature, Part, Run } from "../Feature.js"
import type { Host } from "../Plan.js"
import type { Replay } from "../Replay.js"
import { caller } from "../setting.js"
import { Body, declared, interrupted, workerOf } from "../workflows/Body.js"
import { Case } from "../workflows/Case.js"
import { kinds, limited } from "../workflows/cases.js"
import { Customers } from "../workflows/Customers.js"
import { Journal } from "../workflows/Journal.js"
import { type Cut, judge, withoutLostResults } from "../workflows/judges.js"
import { Ledger } from "../workflows/Ledger.js"
import { losingAnswers, lostAnswer } from "../workflows/lostAnswers.js"
import { familyOf, isFailure, partsOf, type Program, Programs, worksOf } from "../workflows/Program.js"
import { drawTuning, type Tuning } from "../workflows/tuning.js"

/** How many executions a round may start, and after how many, with their children, a run starts no more. */
const sizes = { usual: { ofRound: 2, ofRun: 4, cases: 1 }, focused: { ofRound: 4, ofRun: 8, cases: 2 } }

class Workflows implements Part {
  private readonly journal: Journal
  private readonly programs: Programs
  private readonly customers: Customers
  private readonly roots: Array<Program> = []
  private readonly results = new Map<Program, string>()
  /** The executions that have ended and are tidy, or that never start. */
  private readonly closed = new Set<Program>()
  /** When the layer of release 1 has closed after all of `handoverTimeout`, and so has cut its running activities off. */
  private readonly lateCloses: Array<Cut> = []
  private readonly tuning: Tuning
  private readonly taken: Array<string> = []
  private cases: ReadonlyArray<Case> = []
  private size = sizes.usual

  constructor(private readonly run: Run) {
    this.journal = new Journal(run)
    this.tuning = drawTuning(run)
    this.programs = new Programs(run, run.stage.draws.fork("programs"), this.tuning.hasItems)
    this.customers = new Customers(run, this.journal)
  }

  readonly attach: NonNullable<Part["attach"]> = (isFocused) => {
    if (isFocused) this.size = sizes.focused
    const { customers, run, tuning } = this
    if (tuning.lifetime !== undefined) this.size = { ofRound: 0, ofRun: 0, cases: 2 * this.size.cases }
    const possible = kinds.filter(({ lifetimes }) => lifetimes !== (tuning.lifetime === undefined ? "short" : "long"))
    const drawn = run.stage.draws.shuffled(possible).slice(0, this.size.cases)
    this.cases = drawn.map((kind) => new Case(kind, run, tuning, customers))
    run.stage.tell(`the workflows have the cases [${drawn.map(({ name }) => name)}] and ${JSON.stringify(tuning)}`)
    run.fleet.cluster.expectedError = /a planted outage|"DurableQueue\/Poison" for the execution \S+ was given up/
    this.run.fleet.cluster.onLog = (text) => {
      const [, id, cause] = /the execution (\S+) is blocked, because (.*)/s.exec(text) ?? []
      const program = id && this.programs.all.find((one) => this.customers.actorIdOf(one) === id)
      if (program) this.judgeBlock(program, cause!)
    }
    return { behaviorsAt: (host) => this.behaviorsAt(host), layerAt: (host) => this.layerAt(host) }
  }

  private behaviorsAt({ release }: Host) {
    const { engine, limits, limitsPrograms, queues } = this.tuning
    const limit = limits[release.number > 1 ? 1 : 0]
    const concurrency = { [limited.name]: limit, ...limitsPrograms && { Flow: limit + 1 } }
    return [
      ActorWorkflows.engine({ ...engine, concurrency }),
      ActorQueues.store(queues),
      ActorRateLimits.store(),
      Ledger
    ]
  }

  private codeAt(host: Host, isLater: boolean) {
    const { journal, programs, run } = this
    const layers = declared.filter(({ version }) => isLater || version === 1).map(({ version, workflow }) =>
      workflow.toLayer(({ number }) => {
        const program = programs.all[number]!
        if (program.version !== version) run.stage.violation("an execution keeps its version", `execution ${number}`)
        return new Body(run, journal, { ...host, program, hasPatches: isLater }).whole
      })
    )
    return Layer.mergeAll(Layer.empty, ...layers)
  }

  /** A rollback blocks the executions that need the later code. So a host of release 1 gets that code in the end. */
  private layerAt(host: Host) {
    const { design: { tempo }, history, stage: { isHealed, now, setting: { options } } } = this.run
    const needsCorrection = () => isHealed() && history.has("deploy")
    const layer = host.release.number > 1 || needsCorrection()
      ? this.codeAt(host, true)
      : Layer.effectDiscard(Effect.forkScoped(Effect.gen({ self: this }, function*() {
        const closingSince = yield* Effect.scoped(Effect.gen({ self: this }, function*() {
          yield* Layer.build(this.codeAt(host, false))
          while (!needsCorrection()) yield* Effect.sleep(4 * tempo)
          return now()
        }))
        if (now() - closingSince >= options.handoverTimeout) this.lateCloses.push({ process: host.process, at: now() })
        yield* Layer.launch(this.codeAt(host, true))
      })))
    const { hasItems, lifetime, loss } = this.tuning
    return Layer.mergeAll(
      Layer.provide(layer, this.journal.results.layerAt(host.process)),
      hasItems && lifetime === undefined ? workerOf(this.taken) : Layer.empty,
      loss > 0 ? losingAnswers(this.run.stage, loss) : Layer.empty,
      ...this.cases.map((one) => one.layer)
    ) as Layer.Layer<never, never, DurableActors.DurableActors> // the node has the engine and the stores
  }

  readonly accompany = Effect.suspend(() => {
    const { customers, programs, run: { design: { tempo }, fleet, stage: { draws } } } = this
    const fresh = Array.from(
      { length: programs.all.length < this.size.ofRun ? draws.between(1, this.size.ofRound) : 0 },
      () => programs.draw(fleet.release > 1 && draws.chance(0.4) ? 2 : 1)
    )
    for (const root of fresh) this.roots.push(root)
    const starts = fresh.map((root) => Effect.delay(customers.begin(root), draws.size(1, tempo)))
    return together([customers.continue(0.5), ...starts, ...this.cases.map(({ accompany }) => accompany)])
  })

  /** Only code that has really changed may block an execution. */
  private judgeBlock(program: Program, cause: string): void {
    const { history, stage: { count, violation } } = this.run
    const notes = this.journal.of(program)
    const patched = notes.find(({ kind }) => kind === "patches")
    const isUnpatched = patched && notes.some(({ pass, position }) => !pass.hasPatches && position > patched.position)
    if (cause.includes("has no version 2") && history.has("deploy")) count("a host lacks the version of an execution")
    else if (cause.includes("its history has") && isUnpatched) count("a host lacks the patch of an execution")
    else violation("unchanged code is never blocked", `execution ${program.number}: ${cause}`)
  }

  /** Returns what an execution has still to do. It wakes none, so a lost wake stays lost. */
  private obstacleOf(program: Program): Effect.Effect<string | undefined> {
    const { customers, run: { stage: { violation } } } = this
    const name = `execution ${program.number}`
    return Effect.gen({ self: this }, function*() {
      const look = Effect.flatMap(customers.refOf(program), DurableActors.describe)
      const { deadLetters, isStored, jobs, problems, reminders, sends, state } = yield* customers.insist(look, caller)
      if (isStored === null) return problems.join("; ")
      const { detail = "", status = "absent", waits }: Partial<State> = JSON.parse(state ?? "{}")
      if (status === "blocked") this.judgeBlock(program, detail)
      const isUnborn = program.isChild && (status === "absent" || status === "early") &&
        !this.journal.of(program).some(({ isSure }) => isSure)
      if (!isUnborn && !hasEnded(status)) return `${name} is ${status}: ${detail || waits}`
      const [row] = [...jobs.items, ...sends.items]
      if (row !== undefined) return `${name} has the row ${row.key}: ${row.json}`
      const timers = reminders.items.map((one) => one.name).join()
      if (timers !== (status === "absent" ? "" : "expire")) {
        violation("a finished execution keeps only the timer of its retention", `${name} has [${timers}]`)
      }
      const letters = deadLetters.items.map(({ json }): CutOff | Dropped => JSON.parse(json ?? "{}"))
      const cutOff = letters.flatMap((one) => "activity" in one ? one.activity : [])
      if (new Set(cutOff).size < cutOff.length) violation("an interrupted activity is reported once", cutOff.join())
      const dropped = letters.flatMap((one) => "activity" in one ? [] : one)
      const distinct = new Set(dropped.filter(({ exit, first }) => exit !== first).map((one) => one.name + one.exit))
      if (distinct.size < dropped.length) violation("a repeated signal makes no dead letter", JSON.stringify(dropped))
      if (program.isChild && !isUnborn) this.results.set(program, yield* customers.resultOf(program))
      if (this.tuning.loss > 0) yield* this.judgeHistory(program)
      this.closed.add(program)
      return undefined
    })
  }

  /** A replay takes the first of two equal entries, so no body would notice the second. */
  private judgeHistory(program: Program): Effect.Effect<void> {
    const { customers, run: { stage: { violation } } } = this
    const read = Effect.flatMap(customers.refOf(program), (ref) => DurableActor.ask(ref, new Read({ from: 1 })))
    return Effect.map(customers.insist(read, caller), ({ entries }) => {
      const names = entries.filter(({ kind }) => kind === "activity" || kind === "ending")
        .map(({ kind, name, number }) => `${kind} ${name} ${number}`)
      const twice = names.find((name, i) => names.indexOf(name) < i)
      if (twice !== undefined) violation("a repeated write is stored once", `execution ${program.number}: ${twice}`)
    })
  }

  /** A child comes after its parent, which may still start it. */
  private readonly unfinished = Effect.gen({ self: this }, function*() {
    const obstacles: Array<string> = []
    const visit = (program: Program): Effect.Effect<void> =>
      Effect.map(
        this.closed.has(program) ? Effect.succeed(undefined) : this.obstacleOf(program),
        (obstacle) => void (obstacle !== undefined && obstacles.push(obstacle))
      )
    for (const program of this.roots.flatMap(familyOf)) {
      yield* visit(program)
      // a child that has not started counts as closed only if nothing is left that could start it
      if (obstacles.length > 0 && program.isChild && !this.results.has(program)) this.closed.delete(program)
    }
    return obstacles.length > 0 ? obstacles.join("; ") : undefined
  })

  readonly settle = Effect.suspend(() => {
    const { cases, customers, results, run: { stage: { eventually } } } = this
    const answers = this.roots.map((root) =>
      Effect.map(customers.resultOf(root), (result) => results.set(root, result))
    )
    const ends = Effect.andThen(
      eventually("calls end", Effect.as(customers.continue(1), undefined)),
      eventually("each execution ends", this.unfinished)
    )
    // the clients wait from now on, and get their time after the executions have had theirs
    return Effect.scoped(Effect.gen(function*() {
      let isAnswered = false
      yield* Effect.forkScoped(Effect.map(together(answers), () => isAnswered = true))
      yield* together([ends, ...cases.map(({ settle }) => settle)])
      yield* eventually(
        "a waiting client gets the result",
        Effect.sync(() => isAnswered ? undefined : "one still waits")
      )
    }))
  })

  private cutsOf(program: Program): ReadonlyArray<Cut> {
    const { fleet: { store }, stage: { setting: { partitions } } } = this.run
    const own = partitionOf(actorKey(typeName, this.customers.actorIdOf(program)), partitions)
    return [...this.lateCloses, ...store?.overflows.filter(({ partition }) => partition === own) ?? []]
  }

  /** Returns the descendants in each `Effect.all` that has failed. They are interrupted, also if the body handles that. */
  private besideFailuresOf(program: Program): ReadonlyArray<Program> {
    const failures = this.journal.of(program).filter(({ kind, value }) => kind === "gets" && isFailure(value))
    return partsOf(program.body)
      .filter(({ kind, name }) => kind === "parallel" && failures.some(({ subject }) => subject === name))
      .flatMap(partsOf)
      .flatMap((part) => part.kind === "child" ? familyOf(part.program) : [])
  }

  readonly judge = (replay: Replay): Iterable<Finding> =>
    [...this.results].flatMap(([program, result]) => {
      const { customers: { tooLate }, run, run: { stage: { count } } } = this
      const notes = withoutLostResults(this.journal.of(program), this.journal.results)
      const starts = notes.filter(({ kind }) => kind === "starts").map(({ subject }) => subject)
      const undoers = new Set(notes.filter(({ kind }) => kind === "undoes").map(({ pass }) => pass))
      if (new Set(starts).size < starts.length) count("an activity starts again")
      if (undoers.size > 0) count(`${result === interrupted ? "an interruption" : "a failure"} is compensated`)
      if (undoers.size > 1) count("a later run continues the compensations")
      if (notes.some(({ kind }) => kind === "patches")) count("a patch applies")
      const taken = this.tuning.loss > 0 ? [] : this.taken
      const hasFailedAncestor = [...this.results].some(([other, outcome]) =>
        other !== program && (isFailure(outcome) ? familyOf(other) : this.besideFailuresOf(other)).includes(program)
      )
      const cuts = this.cutsOf(program)
      return judge({ run, program, notes, result, hasFailedAncestor, tooLate, taken, cuts }, replay)
    })

  /** An execution that calls the actor has run at its host before the later step, and has gone on at the host of that step. */
  readonly isInUse: Part["isInUse"] = ({ actor, after, before }) =>
    this.programs.all.some((program) => {
      const notes = this.journal.of(program)
      return notes.some(({ clock, pass }) => pass.process === before.process && clock < after.id) &&
        notes.some(({ clock, pass }) => pass.process === after.process && clock >= after.id) &&
        worksOf(program).some(({ calls }) => calls.some(({ plans }) => plans.some((plan) => plan.actor === actor)))
    })
}

export const rareEvents = [
  ...kinds.map(({ name }) => `workflow case: ${name}`),
  lostAnswer,
  "a history is read in short pages",
  "an execution is paused",
  "an activity starts again",
  "a failure is compensated",
  "an interruption is compensated",
  "a later run continues the compensations",
  "a patch applies",
  "a host lacks the version of an execution",
  "a host lacks the patch of an execution"
]

export const workflows: Feature = {
  name: "workflows",
  share: 0.25,
  laws: {
    "crash":
      "The next run takes the same decisions, starts no recorded activity, and compensates nothing for the crash.",
    "handover": "An execution moves with its waits, and the calls of an activity that was cut off take effect once.",
    "sleep": "A signal, a timer or a child wakes an execution that has left the memory, and its replay agrees.",
    "deletion": "The calls of an activity take effect once, also if their actor is deleted between two of its starts.",
    "pause": "An activity waits for a paused actor without failing, and a paused execution loses no wake.",
    "retry":
      "An activity's call takes effect once beside the retry of a dead letter, and only dropped signals make one.",
    "deploy": "An open execution keeps its version and its side of each patch, and unchanged code is not blocked.",
    "rollback": "An execution that needs the later code is blocked without a compensation, and goes on with that code.",
    "restore": "An execution goes on from the backup with its signals and timers, and each call takes effect once.",
    "full store": "A refused write or call is repeated, so it fails no activity and loses no result.",
    "slow commit": "No work follows a result before that is durable, and no signal is lost while its run comes to rest."
  },
  begin: (run) => new Workflows(run)
}
