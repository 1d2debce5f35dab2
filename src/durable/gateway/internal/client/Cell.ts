/** A value that changes, in the shape that React's `useSyncExternalStore` takes. */
export class Cell<A> {
  private readonly listeners = new Set<() => void>()
  private readonly initial: A
  private stop: (() => void) | undefined

  /** `start` runs for the first listener. The function that it returns runs after the last one has left. */
  constructor(private value: A, private readonly start?: (cell: Cell<A>) => () => void) {
    this.initial = value
  }

  readonly getSnapshot = (): A => this.value

  readonly subscribe = (listener: (value: A) => void): () => void => {
    const notify = () => listener(this.value)
    const { initial, listeners, start, value } = this
    listeners.add(notify)
    // a later listener hears what the first one has heard
    if (start && value !== initial) queueMicrotask(() => this.value === value && listeners.has(notify) && notify())
    if (this.listeners.size === 1) this.stop ??= this.start?.(this)
    return () => {
      this.listeners.delete(notify)
      // a component that is mounted again at once keeps its subscription
      queueMicrotask(() => {
        if (this.listeners.size > 0) return
        this.stop?.()
        this.stop = undefined
      })
    }
  }

  readonly set = (value: A): void => {
    if (value === this.value) return
    this.value = value
    for (const notify of Array.from(this.listeners)) {
      try {
        if (this.listeners.has(notify)) notify()
      } catch (error) {
        throwLater(error)
      }
    }
  }
}

/** Reports an error as an uncaught one, outside the client's own work. */
export const throwLater = (error: unknown): void =>
  queueMicrotask(() => {
    throw error
  })
