/** The calls at nodes of any release. It judges their answers and their errors. */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as DurableActor from "../../../../src/durable/actors/DurableActor.js"
import type { Cluster } from "../Cluster.js"
import { day, type Stage } from "../Setting.js"
import { type Account, chainOf, type Step } from "./Account.js"
import { type Application, knows, type Operation } from "./Application.js"
import { type Fleet, refusalOfStart } from "./Fleet.js"
import { programOf } from "./program.js"
import type { Release } from "./Release.js"

export const rareEvents = ["a call waits for another release", "a call is unsupported"]

export class Traffic {
  /** The calls without a near deadline that have not ended. */
  private readonly patient = new Set<Operation>()

  constructor(
    private readonly stage: Stage,
    private readonly cluster: Cluster,
    private readonly fleet: Fleet,
    private readonly application: Application,
    /** The release that all hosts will have at the end of the present deploy. */
    public target: Release
  ) {}

  /** Calls until it is interrupted. Its calls end with the Scope. */
  load(readShare: number) {
    const { application, cluster, fleet, stage: { draws, setting: { tempo } } } = this
    const call = Effect.suspend(() => {
      const node = draws.pick(cluster.names)
      const account = draws.pick(application.accountsOf(fleet.at(node)?.release.types ?? ["Account"]))
      return this.call(node, account.id === "quiet" || draws.chance(readShare) ? "read" : "write", account)
    })
    return Effect.forever(
      Effect.andThen(Effect.forkScoped(call), Effect.suspend(() => Effect.sleep(draws.size(tempo / 20, 2 * tempo))))
    )
  }

  /** Names a call that the hosts must still answer. */
  get unanswered(): string | undefined {
    const operation = [...this.patient].find((one) => this.isOwed(one))
    return operation && `${operation.tag} ${operation.id} of ${operation.writers[0]!.name} for ${operation.account}`
  }

  private isOwed(operation: Operation): boolean {
    const { fleet, target } = this
    return knows(target, operation) && (fleet.isPromised(target) || operation.account.isReadable(target) === true)
  }

  /**
   * Whether a call may fail at once: a host could not read the state, or had removed the class, and no host that has run
   * for a while can answer it.
   */
  private isHopeless(operation: Operation, floor: Step, since: number): boolean {
    const { fleet, stage: { isHealed, setting: { hosts, options } } } = this
    const reads = (release: Release) => operation.account.isReadable(release, floor) === true
    const steady = hosts.flatMap((host) => fleet.at(host) ?? [])
      .filter(({ readyAt = Infinity }) => isHealed() && readyAt < since - options.lostAfter)
    return fleet.starts.some(({ release }) => !reads(release) || release.removed.includes(operation.tag)) &&
      !steady.some(({ process, release }) =>
        this.cluster.machine(process.name).status === "running" && reads(release) && knows(release, operation)
      )
  }

  /** Returns whether the call was answered. */
  call(node: string, kind: Operation["kind"], account: Account, isPlain = false): Effect.Effect<boolean> {
    const {
      application,
      cluster,
      fleet,
      stage: { count, draws, isHealed, now, setting: { hosts, tempo }, tell, violation }
    } = this
    return Effect.suspend(() => {
      const start = fleet.at(node)
      if (start === undefined || start.outcome === "refused") return Effect.succeed(false)
      const [operation, message] = application.draw(start.release, kind, account, isPlain)
      const [{ floor }, since, isCalm, isOwed] = [account, now(), isHealed(), this.isOwed(operation)]
      const timeout = isOwed ? day : tempo * draws.between(2, 4)
      if (isOwed) this.patient.add(operation)
      if (isOwed && hosts.some((host) => !knows(fleet.at(host)?.release ?? this.target, operation))) {
        count("a call waits for another release")
      }
      tell(`${node} (${start.release.name}) calls ${account} with ${JSON.stringify(message)} for ${timeout} ms`)
      const onFailure = (error: DurableActor.Refused | DurableActor.StepFailed | DurableActor.OutcomeUnknown) => {
        const text = `the call ${operation.id} of ${account} fails after ${now() - since} ms: ${error.message}`
        const isUnsupported = error._tag === "Refused" && error.reason === "Unsupported"
        tell(text)
        if (isUnsupported) count("a call is unsupported")
        if (error._tag === "Refused") operation.fate = "refused"
        if (refusalOfStart.test(text) || isUnsupported && this.isHopeless(operation, floor, since)) return false
        if (error._tag === "StepFailed" || isCalm && isOwed && this.isOwed(operation)) {
          violation("callers get no error", text)
        } else if (isUnsupported && now() - since < timeout - tempo) {
          violation("a call waits for a host that can read it", text)
        }
        return false
      }
      const answer = Effect.flatMap(
        DurableActor.ref(programOf(start.release).types.get(account.type)!, account.id),
        (ref) => DurableActor.ask(ref, message, { timeout })
      )
      const outcome = Effect.match(answer, {
        onFailure,
        onSuccess: (number) => this.acknowledge(operation, number, floor)
      })
      return Effect.ensuring(
        Effect.map(cluster.at(node, outcome), Option.getOrElse(() => false)),
        Effect.sync(() => this.patient.delete(operation))
      )
    })
  }

  private acknowledge({ account, id }: Operation, number: number, floor: Step): true {
    const { application: { executions }, stage: { tell, violation } } = this
    const answer = executions[number - 1]!
    const chain = chainOf(answer.step)
    tell(`the call ${id} is answered by ${number}`)
    if (chain.includes(account.floor)) account.floor = answer.step
    if (!chain.includes(floor) || !chainOf(account.floor).includes(answer.step)) {
      violation("an acknowledged step stays", `the execution ${number} of ${account} lacks one`)
    }
    const wrong = executions.find((one) => one.problem && (one === answer || one.isWrite && chain.includes(one.step)))
    if (wrong !== undefined) violation("values stay", wrong.problem!)
    return true
  }
}
