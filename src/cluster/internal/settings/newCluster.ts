/** The rules that hold only when a store begins. A store that exists starts as it is. */
import { sizeProblem } from "../../../services/consensus/internal/replica/algorithms/pbftSize.js"

/** `nameSetting` is the setting for the name of the cluster, if that name is missing. */
export const problemsOfNewPbft = (members: number, nameSetting: string | undefined): ReadonlyArray<string> => {
  const ofName = nameSetting === undefined || members === 1
    ? undefined
    : `${nameSetting} is missing: a new PBFT cluster needs a name that no other has, or a liar could replay the ` +
      "signatures of another one. For a new disk in a cluster that began without a name, give the name synod"
  return [sizeProblem(members), ofName].filter((problem) => problem !== undefined)
}
