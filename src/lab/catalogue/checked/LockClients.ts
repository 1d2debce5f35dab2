/** The clients in the models of locks. They are numbered from 1, and each is a variable of the model. */
import type { Action } from "../../model/ActionModel.js"

export type Slot = `client.${number}`

type Variables<Client> = { readonly [slot: Slot]: Client }

/**
 * Returns the variable of a client.
 *
 * @internal
 */
export const slotOf = (client: number): Slot => `client.${client}`

/**
 * Returns the state after a change of one client.
 *
 * @internal
 */
export const put = <V extends Variables<object>>(v: V, client: number, change: Partial<V[Slot]>): V => ({
  ...v,
  [slotOf(client)]: { ...v[slotOf(client)], ...change }
})

/** All clients of a model. Their actions read every variable. */
export class LockClients<Client, V extends Variables<Client>> {
  readonly all: ReadonlyArray<number>
  readonly slots: ReadonlyArray<Slot>
  readonly reads: ReadonlyArray<keyof V & string>

  constructor(count: number, others: ReadonlyArray<keyof V & string>) {
    this.all = Array.from({ length: count }, (_, i) => i + 1)
    this.slots = this.all.map(slotOf)
    this.reads = [...others, ...this.slots]
  }

  /** Creates an action of one client. */
  action(name: string, client: number, step: (v: V, self: Client) => ReadonlyArray<V>): Action<V> {
    return { name: `${name}(${client})`, reads: this.reads, step: (v) => step(v, v[slotOf(client)]!) }
  }
}
