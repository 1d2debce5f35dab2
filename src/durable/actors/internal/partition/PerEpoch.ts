import type { Epoch } from "./Epoch.js"

/** What a feature keeps for each partition that its node owns. A value is made at its first use, and ends with its epoch. */
export class PerEpoch<A> {
  private readonly all = new WeakMap<Epoch, A>()

  constructor(private readonly make: (epoch: Epoch) => A) {}

  of(epoch: Epoch): A {
    let value = this.all.get(epoch)
    if (value === undefined) this.all.set(epoch, value = this.make(epoch))
    return value
  }
}
