/**
 * One object for each address, so that refs work with `===`, `Set` and `Map` after they crossed the network. It holds
 * the refs weakly: an entry ends when the program no longer has its ref.
 */
import type { ActorRef } from "../types.js"

export class KnownRefs {
  private readonly byText = new Map<string, WeakRef<ActorRef<never>>>()
  private readonly registry = new FinalizationRegistry<string>((text) => {
    if (this.get(text) === undefined) this.byText.delete(text)
  })

  get(text: string): ActorRef<never> | undefined {
    return this.byText.get(text)?.deref()
  }

  /** Remembers a ref under the text of its address, unless one is known. */
  add(text: string, ref: ActorRef<never>): void {
    if (this.get(text) !== undefined) return
    this.byText.set(text, new WeakRef(ref))
    this.registry.register(ref, text)
  }
}
