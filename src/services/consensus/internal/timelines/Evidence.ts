/**
 * What a host has learned against its server, and has not stored there yet. That server may be down or read-only for any
 * time, and the hosts of the other one may end meanwhile. So no timeout removes anything here.
 */
import type { Timeline } from "../../../../postgres/timeline.js"
import * as Notes from "./notes.js"
import { isReplaced, isSameTimeline, type Side } from "./sides.js"

/** A host only meets more servers in a crash loop, where the first ones are evidence enough. */
const maxServers = 16

interface Entry {
  readonly side: Side
  /** The server of this host, and its last statement, when it heard of the other. */
  readonly own: Timeline
  readonly call: number
}

/** A promoted standby may have lagged behind the last restart of its primary, so it needs no record of that run. */
const continues = (at: Notes.Noted, other: Timeline): boolean =>
  isReplaced(other, at.own) || Notes.descendsFrom(at, other)

export class Evidence {
  private readonly served = new Map<number, Entry>()
  private defeat: Omit<Entry, "call"> | undefined = undefined

  /** True until a look at the server has refuted the evidence, or found it stored. */
  get isOpen(): boolean {
    return this.served.size > 0
  }

  /** The other server has been served. That counts against each server that does not descend from it. */
  addServed(at: Notes.Noted, side: Side, call: number): void {
    const { served } = this
    if (served.has(side.started) || served.size >= maxServers || continues(at, side)) return
    served.set(side.started, { side, own: at.own, call })
  }

  /** The other server has gone on committing beside this one. That counts even if this one descends from it. */
  addDefeat(own: Timeline, side: Side): void {
    this.defeat ??= { own, side }
  }

  /** A server that has recorded its defeat by ours, or that the state machines have given up, needs no second verdict. */
  hear({ isVetoed, lostTo, started }: Side): void {
    if (isVetoed || this.served.get(started)?.own.started === lostTo) this.served.delete(started)
  }

  /** Returns the notes that this server must get, and forgets what it has stored or refutes. */
  against(at: Notes.Noted & { readonly identity: number }, call: number): ReadonlyArray<readonly [string, number]> {
    const noteOf = (side: Side) => Notes.rivalNote(at.own, side, !isReplaced(side, at.own))
    const isSettled = (side: Side) => side.identity !== at.identity || at.notes.has(noteOf(side)[0])
    for (const [started, { own, side }] of this.served) {
      // the hosts of a third server judge it themselves
      const isThird = !isSameTimeline(own, at.own) && Notes.isAccepted(at)
      if (isThird || isSettled(side) || continues(at, side)) this.served.delete(started)
    }
    const { defeat } = this
    if (defeat && (defeat.own.started !== at.own.started || isSettled(defeat.side))) this.defeat = undefined
    // an earlier statement may show the same server before its restart
    const proven = [...this.served.values()].filter((entry) => call > entry.call)
    return [...new Map([...proven, ...this.defeat ? [this.defeat] : []].map(({ side }) => noteOf(side)))]
  }
}
