/**
 * The listeners to events on the event loop. A listener that falls behind misses the oldest events.
 *
 * @internal
 */
import type * as Stream from "effect/Stream"
import * as Streams from "../../../../fibers/Streams.js"

interface Listener<A> {
  readonly onEvent: (event: A) => void
  readonly onEnd: () => void
}

/** @internal */
export class Listeners<A> {
  private readonly all = new Set<Listener<A>>()
  isOver = false

  tell(event: A): void {
    for (const { onEvent } of this.all) onEvent(event)
  }

  /** No more events will follow. */
  end(): void {
    this.isOver = true
    for (const { onEnd } of this.all) onEnd()
    this.all.clear()
  }

  /** Calls a listener until it is removed, or until the end. */
  add(listener: Listener<A>): () => void {
    if (this.isOver) listener.onEnd()
    else this.all.add(listener)
    return () => void this.all.delete(listener)
  }

  /** The events from now on. */
  readonly stream: Stream.Stream<A> = Streams.sliding(1_024, (onEvent, onEnd) => this.add({ onEvent, onEnd }))
}
