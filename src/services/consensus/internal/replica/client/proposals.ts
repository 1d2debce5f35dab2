/**
 * The client of a replica: its connection to the node, and the refusal of commands that the members cannot take.
 *
 * @internal
 */
import * as Effect from "effect/Effect"
import type { NodeId } from "../../../../../core/NodeId.js"
import * as AsyncContext from "../../../../../fibers/AsyncContext.js"
import * as Microtask from "../../../../../fibers/Microtask.js"
import type { Machine } from "../../../ReplicatedStateMachine.js"
import type { Algorithm, Replicating, Settings } from "../algorithm.js"
import { isAdministered } from "../algorithms/membershipCodec.js"
import { type Foreign, maxBatchCommands, type Results, type Versioned } from "../batch.js"
import { hasOtherCode } from "../divergence/messages.js"
import type { Host } from "../host.js"
import { Electorate } from "../outcomes/Electorate.js"
import { needsVoteWith } from "../outcomes/voting.js"
import { growthOf, mayExpand } from "../snapshot/StateSize.js"
import type { Layout } from "../upgrade/layout.js"
import { allDeclarationsOf, declarationsOf, isOutnumbered, refusalsOf, remembered } from "../upgrade/refusals.js"
import { machinesOf, stageAt } from "../upgrade/stages.js"
import { needsCheck } from "../values/check.js"
import { copier } from "../values/copies.js"
import type { Capacity } from "./Capacity.js"
import { Client } from "./Client.js"

// Handles the deadlines and retries of a client while a request waits.

/** The interval of the checks, in milliseconds. */
const tickMillis = 20

/** Wakes the ticker when a request waits. */
export class Alarm {
  private isSet = false
  private onRing: (() => void) | undefined

  ring(): void {
    if (this.isSet) return
    this.isSet = true
    this.onRing?.()
  }

  readonly wait: Effect.Effect<void> = Microtask.callback<void>((resume) => {
    if (this.isSet) return resume(Effect.void)
    this.onRing = () => {
      this.onRing = undefined
      resume(Effect.void)
    }
  })

  clear(): void {
    this.isSet = false
  }
}

export const ticking = (alarm: Alarm, client: { readonly isBusy: boolean; tick(): void }): Effect.Effect<never> => {
  const round: Effect.Effect<void> = Effect.suspend(() => {
    client.tick()
    if (client.isBusy) return Effect.andThen(Effect.sleep(tickMillis), round)
    alarm.clear()
    return Effect.void
  })
  return Microtask.forever(Effect.andThen(alarm.wait, Effect.andThen(Effect.sleep(tickMillis), round)))
}

/** The functions of its replica that the client uses, apart from the node. */
interface Port {
  readonly now: () => number
  readonly alarm: Alarm
  /** Called if an image might show that the state is smaller than its computed size. */
  readonly onDoubt: () => void
}

interface Members {
  readonly declarations: () => ReadonlyArray<readonly [NodeId, string]>
  readonly hasUnmet: () => boolean
  readonly isCheckNeeded: boolean
  readonly state: () => Omit<Versioned<unknown>, "state"> | undefined
}

/** What a batch tells the members that have other Schemas: the mark of the narrowest ones, and who may execute it. */
const marksOf = <C>(layout: Layout, { declarations, hasUnmet, isCheckNeeded, state }: Members) => {
  const mark = () => {
    // this node must be able to execute its own batch
    const declared = isCheckNeeded ? declarations().filter(([, text]) => layout.classGuard.admits(text)) : []
    return layout.narrowest(declared, state()) as Foreign<C> | undefined // the layout of this machine
  }
  const declared = () => declarations().map(([, text]) => text)
  return { foreign: mark, stamp: () => layout.classGuard.stamp(declared, hasUnmet) }
}

export const clientOf = <S, C, R, P extends Replicating<S, C, R>>(
  settings: Settings,
  machine: Machine<S, C, R>,
  { isForwarding, keep, layout }: Pick<Algorithm<P>, "isForwarding" | "keep" | "layout">,
  capacity: Capacity,
  host: Host<P>,
  { alarm, now, onDoubt }: Port
): Client<S, C, R> => {
  const recentMembers = remembered(now, host.members)
  const machines = machinesOf(machine)
  const isFixed = machine.isInitialFixed === true // Synod or a disk has the state, so only a migration needs a vote
  const isCheckNeeded = machines.map(needsCheck).includes(true)
  /** `growth` knows neither the earlier state, nor does the earlier one know the commands of this node. */
  const beforeMigration = { ...machine, growth: undefined }
  const declarations = () => declarationsOf(layout, settings.node, recentMembers(), host.links(), now() - host.begun)
  const { outcomes, schemaTags } = layout
  if (schemaTags !== undefined) {
    schemaTags.declarations = () =>
      allDeclarationsOf(layout, settings.node, recentMembers(), host.links(), now() - host.begun)
  }
  const hasOtherKeyFilter = needsVoteWith(layout.text)
  const needsVote = (declaration: string) =>
    hasOtherCode(declaration, outcomes.port.release?.code) || hasOtherKeyFilter(declaration) ||
    layout.hasOtherConstructors(declaration, host.state()?.machine.version ?? 1)
  const { isOnSharedLog, release, signers } = outcomes.port
  if (release !== undefined && !isOnSharedLog && signers === undefined) {
    outcomes.confirmations.doubts.isOutnumbered = () =>
      isOutnumbered(release.code, settings.node, recentMembers(), host.links())
  }
  for (const one of machines) capacity.warnings.follow(one)
  return new Client<S, C, R>(
    {
      request: (request, onReply) =>
        host.request(
          request,
          (reply) => onReply(reply === undefined || isAdministered<Results<R>>(reply) ? undefined : reply)
        ),
      state: host.state,
      keep,
      now,
      soon: (turn) => AsyncContext.scheduleOutside(queueMicrotask, turn),
      busy: () => alarm.ring(),
      isRestarting: () => host.state() === undefined,
      voting: isFixed && machine.migration === undefined ? undefined : {
        outcomes,
        electorate: new Electorate(settings.node, {
          members: recentMembers,
          now,
          faults: outcomes.port.signers?.faults
        }),
        isNeeded: () => !isFixed && declarations().some(([, declaration]) => needsVote(declaration)),
        isBeforeMigration: () => stageAt(machine, host.state()?.machine.version ?? 1) !== undefined,
        restart: host.crashNode
      },
      isChecked: () => isCheckNeeded || outcomes.port.hasOwnFilter,
      schemaTag: schemaTags && (() => schemaTags.next()),
      ...marksOf<C>(layout, {
        declarations,
        hasUnmet: () => recentMembers().some(({ node }) => node !== settings.node && !host.links()?.peer?.(node)),
        isCheckNeeded,
        state: () => host.state()?.machine
      }),
      copyOf: copier(machine.result),
      reservationOf: !mayExpand(machine) ? undefined : (command, bytes) => {
        const known = host.state()?.machine
        const isKnown = known !== undefined && stageAt(machine, known.version) === undefined
        return isKnown ? Math.max(0, growthOf(machine, known.state, command, bytes)) : 0
      },
      refusals: () => {
        const unreadable = refusalsOf(layout, settings.node, recentMembers(), host.links(), now() - host.begun)
        const known = host.state()?.machine // its state may be 0 or empty
        const sized = known && stageAt(machine, known.version) ? beforeMigration : machine
        const full = known && capacity.refusals(sized, known.state, onDoubt)
        return full === undefined
          ? unreadable
          : (bytes, command, reserved) => full?.(command, bytes.remaining, reserved) ?? unreadable?.(bytes)
      }
    },
    machine.command,
    {
      isForwarding: isForwarding === true,
      timeoutMillis: settings.timeout,
      attemptMillis: settings.attemptMillis,
      maxInflight: settings.maxInflight,
      maxBatchCommands,
      maxBatchBytes: capacity.limits.batchBytes,
      maxLongBatchBytes: capacity.limits.longBatchBytes,
      largestCommand: capacity.limits.command,
      maxPending: settings.maxPending
    }
  )
}
