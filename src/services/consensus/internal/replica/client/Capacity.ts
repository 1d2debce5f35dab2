/**
 * The remaining capacity of a replica: the limits of its commands and of its state, the current sizes, and the refusal
 * of commands that would exceed a limit.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import { Network, type NetworkService } from "../../../../../network/Network.js"
import { CurrentProblems, type Problems, unread } from "../../../../../node/internal/Problems.js"
import { Storage } from "../../../../../storage/Storage.js"
import type { Sizes } from "../../../ReplicaStatus.js"
import { Unavailable } from "../../../ReplicatedStateMachine.js"
import type { Machine } from "../../../StateMachine.js"
import type { Limit, LimitOptions, Limits } from "../limits.js"
import { limitsOf } from "../limits.js"
import { growthOf, mayExpand, StateSize } from "../snapshot/StateSize.js"
import { Warnings } from "../values/Warnings.js"

/** The fraction of a limit at which the log contains a warning. */
const warningPart = 0.8

const isNear = (bytes: number, limit: Limit): boolean => bytes >= warningPart * limit.bytes

const usageOf = (what: string, bytes: number, { bytes: limit, option }: Limit): string =>
  `${what} has ${bytes} bytes, which is ${Math.floor(100 * bytes / limit)} % of the limit of ${limit} (${option})`

export class Capacity {
  readonly size: StateSize
  /** About the values of the machine. */
  readonly warnings = new Warnings()
  private readonly warned = new Set<string>()

  constructor(readonly limits: Limits, private readonly problems: Problems = unread) {
    this.size = new StateSize(limits.state)
  }

  /**
   * Returns the check that refuses commands which would make the state too large. `undefined` while any command fits.
   * `reserved` is the growth by commands that are not answered yet. `onDoubt` is called if an image might show
   * that the state is smaller.
   */
  refusals<S, C, R>(
    machine: Machine<S, C, R>,
    state: S,
    onDoubt: () => void
  ): ((command: C, bytes: number, reserved: number) => Unavailable | undefined) | undefined {
    const { limits, size } = this
    const isCounted = mayExpand(machine)
    if (!isCounted && !size.isFullFor(limits.command.bytes)) return undefined
    return (command, bytes, reserved) => {
      const growth = growthOf(machine, state, command, bytes)
      if (growth <= 0 || !size.isFullFor(reserved + growth)) return undefined
      if (size.isGuessed) onDoubt()
      const { bytes: limit, option } = limits.state
      const more = isCounted ? `; this command and those in progress add ${reserved + growth}` : ""
      return new Unavailable({
        reason: "Full",
        detail: `the state has ${size.bytes} bytes, and the limit is ${limit} (${option})${more}`
      })
    }
  }

  sizes(largestCommandBytes: number): Sizes {
    const { limits, size } = this
    return {
      state: { bytes: size.bytes, limit: limits.state.bytes },
      command: { bytes: largestCommandBytes, limit: limits.command.bytes }
    }
  }

  /** Calls `warn` once for each limit that is nearly reached, and for each warning about a value. */
  see(largestCommandBytes: number, warn: (text: string) => void, onDoubt: () => void): void {
    const { limits, size } = this
    this.warnings.drain((text) => {
      this.problems.set(text, text) // only another release ends it
      warn(text)
    })
    if (isNear(largestCommandBytes, limits.command)) this.warn("a command", largestCommandBytes, limits.command, warn)
    if (size.isDoubtful) return onDoubt()
    const isTight = isNear(size.bytes, limits.state)
    if (isTight) this.warn("the state", size.bytes, limits.state, warn)
    this.problems.set("size", isTight ? usageOf("the state", size.bytes, limits.state) : undefined)
  }

  private warn(what: string, bytes: number, limit: Limit, warn: (text: string) => void): void {
    if (this.warned.has(what)) return
    this.warned.add(what)
    warn(usageOf(what, bytes, limit))
  }
}

/** The capacity of a replica with the current network and storage. */
export const make = (wished: LimitOptions): Effect.Effect<Capacity, never, Network | Storage> =>
  Effect.gen(function*() {
    return new Capacity(limitsOf(wished, yield* Network, yield* Storage), yield* CurrentProblems)
  })

/** The current network, which warns if another replica has other limits. */
export const comparingLimits = (
  { maxCommandBytes, maxStateBytes }: LimitOptions
): Effect.Effect<NetworkService, never, Network | Storage> =>
  Effect.gen(function*() {
    const network = yield* Network
    const { limits: disk } = yield* Storage
    const equalLimits = { maxCommandBytes, maxStateBytes, ...(disk && { maxCheckpointBytes: disk.maxCheckpointBytes }) }
    return { ...network, join: (options) => network.join({ ...options, equalLimits }) } satisfies NetworkService
  })
