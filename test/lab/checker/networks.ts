import * as NetworkModel from "synod/lab/model/NetworkModel"

/** The networks of Stateright, by its names. */
export const networks: { readonly [name: string]: NetworkModel.NetworkModel } = {
  unordered_nonduplicating: NetworkModel.unordered(),
  unordered_duplicating: NetworkModel.set({ remembersLast: true }),
  ordered: NetworkModel.ordered()
}
