/** The watchers and the actors behind the watches of a session (`protocols/actor-session/Watches`). */
import type { Address, Reason } from "../../DeathWatch.js"
import type { Cell } from "../Cell.js"
import type { Watcher } from "../Envelope.js"
import { grant, stop } from "../Lifecycle.js"
import { locationOf } from "./addressCodec.js"
import type { Arrivals } from "./Arrivals.js"
import type { Stop, WrittenReason } from "./frames.js"
import type { Link } from "./Link.js"
import { readReason, writeReason } from "./outcomes.js"
import { RemoteRef } from "./RemoteRef.js"
import type { Content } from "./wire.js"

export class Watchers {
  /** The watches of this node. */
  private readonly watches = new Map<number, { readonly address: Address; readonly watcher: Watcher }>()
  private readonly ids = new Map<Watcher, number>()
  /** The watches of the other node on running actors. */
  private readonly watched = new Map<number, { readonly cell: Cell; readonly watcher: Watcher }>()
  private lastId = 0

  constructor(private readonly link: Link, private readonly arrivals: Arrivals) {}

  watch(address: Address, watcher: Watcher, stop: Stop): void {
    const id = ++this.lastId
    this.watches.set(id, { address, watcher })
    this.ids.set(watcher, id)
    const { incarnation, path } = locationOf(address, this.link.node)
    this.link.request({ _tag: "Watch", id, target: { path, incarnation, stop } })
  }

  unwatch(watcher: Watcher): boolean {
    const id = this.ids.get(watcher)
    if (id === undefined) return false
    this.watches.delete(id)
    this.ids.delete(watcher)
    this.link.request({ _tag: "Unwatch", id })
    return true
  }

  onNotified(id: number, reason: WrittenReason | undefined): void {
    const watch = this.watches.get(id)
    if (watch === undefined) return // an earlier watcher has ended it
    const { address, watcher } = watch
    this.watches.delete(id)
    this.ids.delete(watcher)
    watcher({ address, reason: reason === undefined ? { _tag: "NodeLost" } : readReason(reason) })
  }

  onWatched(id: number, target: Content["target"]): void {
    const end = (reason: Reason): void => {
      this.watched.delete(id)
      // the last messages of an actor on a thread may still wait here
      this.link.transit.inTurn(() => this.link.request({ _tag: "Terminate", id, reason: writeReason(reason) }))
    }
    const cell = this.arrivals.find(target)
    if (cell === undefined) return end({ _tag: "NotFound" })
    const watcher: Watcher = ({ reason }) => end(reason)
    this.watched.set(id, { cell, watcher })
    if (cell instanceof RemoteRef) {
      const watch = () => {
        const isWatched = this.watched.get(id)?.watcher === watcher
        if (isWatched || target.stop !== "no") cell.watch(isWatched ? watcher : () => {}, target.stop)
      }
      return cell.transit === undefined ? watch() : cell.transit.inTurn(watch)
    }
    ;(cell.watchers ??= new Set()).add(watcher)
    if (target.stop !== "no") stop(cell, grant(cell, target.stop === "own" ? undefined : target.stop))
  }

  onUnwatched(id: number): void {
    const watched = this.watched.get(id)
    this.watched.delete(id)
    watched?.cell.watchers?.delete(watched.watcher)
  }
}
