/**
 * Draws faults from the seed. Each fault is an episode in a fiber of its own, whose finalizer ends the fault. In each
 * step, the outcome 0 means no fault, so that reducing a schedule also removes faults.
 *
 * Most seeds of the strategy `mixed` aim their faults: each one comes right after a `Moment`, and hits the node that had it.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import { chance, type Choice } from "../../../../core/Choice.js"
import type { NodeId } from "../../../../core/NodeId.js"
import { clampedMillis } from "../../../../fibers/clamping.js"
import * as Microtask from "../../../../fibers/Microtask.js"
import type { Moments } from "../mixed/Moments.js"
import type { Simulation } from "../Simulator.js"
import { lies } from "./Liar.js"
import type { Machine } from "./Machine.js"
import type { Fault, NemesisOptions } from "./types.js"
import type { Disturbance } from "./Wires.js"

/** Adds a fault to the links between two groups, and returns a function that ends it. */
export type Disturb = (
  from: ReadonlyArray<NodeId>,
  to: ReadonlyArray<NodeId>,
  faults: Disturbance["faults"],
  isOneWay: boolean
) => () => void

/** What an episode draws from, and what it disturbs. */
interface Stage {
  readonly choice: Choice
  readonly disturb: Disturb
  readonly machines: ReadonlyArray<Machine>
  /** One of the machines that are up and have no other fault of their process. */
  readonly victim: Machine
  /** The machine at which the fault is aimed. */
  readonly target: Machine | undefined
  /** The duration of the fault in milliseconds. */
  readonly millis: number
  readonly maxSkew: number
  readonly maxDrift: number
}

/** A fault that has begun. `course` is what happens until `end`. */
interface Episode {
  readonly course?: Effect.Effect<unknown>
  readonly end: () => void
  /** Waits for what `end` must not cut short. It runs after the other faults have ended. */
  readonly completion?: Effect.Effect<void>
}

/** How long a stop may take after all other faults have ended. */
const stopMillis = 60_000

const isUp = ({ status }: Machine): boolean => status === "running" || status === "starting"

/** Returns `end`, which does nothing if the test has given the machine a command in the meantime. */
const unlessOverruled = (machine: Machine, end: () => void): () => void => {
  const { commands } = machine
  return () => machine.commands === commands ? quietly(machine, end) : undefined
}

/** Gives commands that do not count as those of the test. */
const quietly = <A>(machine: Machine, command: () => A): A => {
  const { commands } = machine
  const result = command()
  machine.commands = commands
  return result
}

const kill = (machine: Machine, disk?: "blank"): Episode => {
  quietly(machine, () => machine.kill())
  return { end: unlessOverruled(machine, () => machine.restart(disk)) }
}

const links = ({ choice, disturb, machines, target }: Stage, faults: Disturbance["faults"]): Episode => {
  const names = machines.map(({ name }) => name)
  const take = (count: number) =>
    Array.from({ length: count }, () => names.splice(choice.below(names.length, "node"), 1)[0]!)
  const from = target === undefined
    ? take(1 + choice.below(names.length - 1, "senders"))
    : names.splice(machines.indexOf(target), 1)
  // the nodes of neither group stay connected to both
  const to = take(names.length - (choice.below(4, "bridge") === 3 ? choice.below(names.length, "bridges") : 0))
  return { end: disturb(from, to, faults, choice.below(3, "direction") === 2) }
}

/** Returns a number from -1 to 1. */
const signed = (choice: Choice, label: string): number => {
  const drawn = choice.below(2_001, label)
  return (drawn % 2 === 0 ? drawn : -drawn - 1) / 2_000
}

const codes = ["ENOSPC", "EIO", "EROFS"] as const

const episodes: { readonly [F in Fault]: (stage: Stage) => Episode } = {
  "kill": ({ victim }) => kill(victim),
  "kill-all": ({ machines }) => {
    const all = machines.filter((machine) => isUp(machine) || machine.status === "paused").map((up) => kill(up))
    return { end: () => all.forEach(({ end }) => end()) }
  },
  "stop": ({ millis, victim }) => {
    const stop = Effect.exit(quietly(victim, () => victim.stop())) // the node reports the defect of a finalizer
    const onTimeout = () => {
      const error = new Error(`a finalizer still runs ${stopMillis} ms after the last fault`)
      victim.defects.add(Cause.die(error), "it does not stop")
    }
    return {
      course: Effect.andThen(stop, Effect.sleep(millis)),
      completion: Effect.timeoutOrElse(Effect.interruptible(Effect.asVoid(stop)), {
        duration: stopMillis,
        orElse: () => Effect.sync(onTimeout)
      }),
      end: unlessOverruled(victim, () => victim.restart())
    }
  },
  "pause": ({ victim }) => {
    quietly(victim, () => victim.pause())
    return { end: unlessOverruled(victim, () => victim.resume()) }
  },
  "wipe": ({ victim }) => kill(victim, "blank"),
  "damage": ({ victim }) => {
    quietly(victim, () => victim.restart("damaged"))
    return {
      end: unlessOverruled(victim, () => {
        if (victim.damage === "journal" || victim.status === "failed") victim.restart("blank")
      })
    }
  },
  "partition": (stage) => links(stage, "cut"),
  "slow-link": (stage) => links(stage, { delay: { _tag: "Uniform", min: 1, max: stage.millis } }),
  "lossy-link": (stage) => links(stage, { loss: (1 + stage.choice.below(5, "loss")) / 10 }),
  "skew": ({ choice, maxDrift, maxSkew, victim }) => {
    const offsetMillis = Math.max(0 - victim.now, Math.round(signed(choice, "offset") * maxSkew))
    victim.skew({ offsetMillis, rate: 1 + signed(choice, "rate") * maxDrift })
    return { end: () => victim.skew(victim.byHand.skew) }
  },
  "slow-disk": ({ millis, victim }) => {
    victim.setDiskFaults({ delay: { min: 0, max: millis } })
    return { end: () => victim.setDiskFaults(victim.byHand.disk) }
  },
  "failing-disk": ({ choice, victim }) => {
    const code = codes[choice.below(codes.length, "code")]!
    victim.setDiskFaults({ failure: { code, probability: 1 / (1 + choice.below(8, "rarity")) } })
    const restart = unlessOverruled(victim, () => victim.restart())
    return {
      end: () => {
        victim.setDiskFaults(victim.byHand.disk)
        // a process that somebody else has started meanwhile has met the same disk
        const { status } = victim
        if (["failed", "paused", "running", "starting"].includes(status)) quietly(victim, () => victim.restart())
        else restart()
        if (status === "paused") quietly(victim, () => victim.pause())
      }
    }
  },
  "silent": ({ victim }) => ({ end: victim.lie("silent") }),
  "garble": ({ victim }) => ({ end: victim.lie("garble") }),
  "replay": ({ victim }) => ({ end: victim.lie("replay") })
}

const allFaults = Object.keys(episodes) as ReadonlyArray<Fault> // the type of the table lists them
const ofLinks: ReadonlySet<Fault> = new Set(["partition", "slow-link", "lossy-link"])
const destructive: ReadonlySet<Fault> = new Set(["wipe", "damage"])
const ofLiars: ReadonlySet<Fault> = new Set(lies)
const usualFaults = allFaults.filter((fault) => !ofLiars.has(fault))

/** Returns the machines that may lie: all of them, or after `maxLiars` only those that have lied before. */
const mayLie = (machines: ReadonlyArray<Machine>, maxLiars: number): ReadonlyArray<Machine> => {
  const liars = machines.filter(({ hasLied }) => hasLied)
  return new Set(liars.map(({ id }) => id)).size + 1 > maxLiars ? liars : machines
}

const settingsOf = (options: NemesisOptions) => {
  const { faults = usualFaults, maxDrift = 0, maxLiars = 1, maxLostDisks = 0 } = options
  const duration = clampedMillis(options.duration)
  const interval = Math.round(clampedMillis(options.interval ?? 500))
  const maxSkew = clampedMillis(options.maxSkew ?? 60_000)
  const unknown = faults.find((fault) => !allFaults.includes(fault))
  const problem = unknown !== undefined
    ? `${JSON.stringify(unknown)} is not one of ${allFaults.join(", ")}`
    : options.maxLostDisks === undefined && options.faults?.some((fault) => destructive.has(fault)) === true ||
        maxLostDisks < 1 && faults.every((fault) => destructive.has(fault))
    ? "wipe and damage need a maxLostDisks of at least 1"
    : undefined
  if (problem !== undefined) throw new RangeError(`nemesis: ${problem}`)
  return { duration, faults, interval, maxDrift, maxLiars, maxLostDisks, maxSkew }
}

/** Aimed faults are more often those whose moment matters most, if the nemesis has them. Undefined keeps the drawn one. */
const favourites = [undefined, undefined, "kill", "kill", "partition"] as const

/** Half of the aimed faults end within this time, while the messages from before them still matter. */
const briefMillis = 20

const drawFault = (choice: Choice, faults: ReadonlyArray<Fault>, target: Machine | undefined): Fault | undefined => {
  const drawn = faults[choice.below(1 + faults.length, "fault") - 1]
  if (drawn === undefined || target === undefined) return drawn
  const favourite = favourites[choice.fork("aim").below(favourites.length, "favourite")]
  return favourite !== undefined && faults.includes(favourite) ? favourite : drawn
}

const drawLength = (choice: Choice, interval: number, target: Machine | undefined): number => {
  const millis = choice.below(4 * interval, "length")
  return 1 + (target !== undefined && chance(choice.fork("aim"), "brief") ? millis % briefMillis : millis)
}

type Strike = (target?: Machine) => Effect.Effect<unknown, never, Scope.Scope>

/** Takes `millis`, and strikes once: right after a moment of one of the machines, or else at the end. */
const strikeAimed = (
  moments: Moments,
  choice: Choice,
  millis: number,
  machines: ReadonlyArray<Machine>,
  strike: Strike
): Effect.Effect<void, never, Scope.Scope> => {
  const end = moments.now + millis
  let cancel: (() => void) | undefined
  const struck = Microtask.callback<unknown, never, Scope.Scope>((resume) => {
    // the fault begins in the callback, because this fiber may have to wait for its turn
    cancel = moments.aim(choice, millis, machines.map(({ name }) => name), (node) => {
      try {
        resume(strike(machines.find(({ name }) => name === node)))
      } catch (defect) {
        resume(Effect.die(defect))
      }
    })
  })
  return Effect.flatMap(
    Effect.ensuring(struck, Effect.sync(() => cancel?.())),
    () => moments.now < end ? Effect.sleep(end - moments.now) : Effect.void
  )
}

/** Runs a nemesis, and returns its faults. */
export const nemesis = (
  options: NemesisOptions,
  machinesOf: () => ReadonlyArray<Machine>,
  source: Choice,
  disturb: Disturb,
  { moments, steering, warnings }: Simulation
): Effect.Effect<ReadonlyArray<Fault>> =>
  Effect.scoped(Effect.gen(function*() {
    const { duration, faults, interval, maxDrift, maxLiars, maxLostDisks, maxSkew } = settingsOf(options)
    const drawn: Array<Fault> = []
    const count = (fault: string, hasHappened: boolean) =>
      warnings?.unless(
        hasHappened,
        `the nemesis caused no ${fault} in any seed: raise \`duration\` or \`seeds\`, or lower \`interval\``
      )
    for (const fault of options.faults ?? ["fault"]) count(fault, false)
    const active = new Map<() => void, Episode>()
    const busy = new Set<Machine>()
    yield* Effect.addFinalizer(() => Effect.sync(() => active.forEach((_, end) => end())))

    const strikeOf = (choice: Choice): Strike => (aim) => {
      const machines = machinesOf()
      const target = machines.find((machine) => machine === aim)
      const fault = drawFault(choice, faults, target)
      const candidates = fault !== undefined && ofLiars.has(fault) ? mayLie(machines, maxLiars) : machines
      const free = candidates.filter((machine) => isUp(machine) && !busy.has(machine))
      if (fault === undefined || (ofLinks.has(fault) ? machines.length < 2 : free.length === 0)) return Effect.void
      if (destructive.has(fault) && drawn.filter((earlier) => destructive.has(earlier)).length + 1 > maxLostDisks) {
        return Effect.void
      }
      const isOfOne = !ofLinks.has(fault) && fault !== "kill-all"
      const other = isOfOne ? free[choice.below(free.length, "victim")]! : machines[0]!
      const victim = free.find((machine) => machine === target) ?? other
      if (options.allows !== undefined && !options.allows(fault, isOfOne ? victim.name : undefined)) return Effect.void
      const millis = drawLength(choice, interval, target)
      const episode = episodes[fault]({ choice, disturb, machines, victim, target, millis, maxSkew, maxDrift })
      const end = () => {
        if (!active.delete(end)) return
        if (isOfOne) busy.delete(victim)
        episode.end()
      }
      drawn.push(fault)
      count(options.faults === undefined ? "fault" : fault, true)
      active.set(end, episode)
      if (isOfOne) busy.add(victim)
      return Microtask.forkScoped(Effect.map(episode.course ?? Effect.sleep(millis), end))
    }

    // each step has its own stream, so that it draws the same fault at the same time when earlier ones are removed
    const pauses = source.fork("pauses")
    const isAimed = steering !== undefined && source.fork("aims").below(4, "aims") > 0
    for (let step = 0, left = duration; left > 0; step++) {
      const pause = Math.min(left, 1 + (interval + pauses.below(2 * interval, "pause")) % (2 * interval))
      const choice = source.fork(`${step}`)
      left -= pause
      // an aimed fault may come this much before the end of its pause
      const lead = isAimed && left > 0 ? choice.fork("aim").below(pause, "lead") : 0
      yield* Effect.sleep(pause - lead)
      if (lead > 0) yield* strikeAimed(moments, choice.fork("aim"), lead, machinesOf(), strikeOf(choice))
      else if (left > 0) yield* Effect.suspend(strikeOf(choice))
    }
    for (const [end, { completion }] of active) if (completion === undefined) end()
    for (const { completion } of active.values()) yield* completion ?? Effect.void
    // only now, because a test may start nodes while the nemesis runs
    const needed = faults.every((fault) => ofLinks.has(fault)) ? 2 : 1
    if (typeof options.nodes !== "function" && machinesOf().length < needed) {
      throw new RangeError(`nemesis: its faults need ${needed === 1 ? "a node" : "two nodes"}`)
    }
    return drawn
  }))
