/** The lies of a run as text. */
import * as Value from "../../../lab/explorer/Value.js"
import type { Lie } from "../../../lab/simulation/Byzantine.js"
import type { Report } from "../../../lab/simulation/Simulation.js"

/** Returns a line for each lie, and one for each Byzantine node that has told none. */
export const describeLies = (liars: Report["liars"]): ReadonlyArray<string> =>
  liars.flatMap(({ lies, node }) =>
    lies.length === 0
      ? [`the liar ${node} changes no message, and claims see it as down`]
      : lies.map((lie) => `the liar ${node} ${describe(lie)}`)
  )

const describe = ({ behaviour, message, to, truth }: Lie): string => {
  const said = Value.text(Value.of(message))
  switch (behaviour) {
    case "silent":
      return `withholds ${said} from ${to}`
    case "delaying":
      return `delays ${said} to ${to}`
    case "replaying":
      return `repeats ${said} to ${to}`
    case "forging":
      return `forges ${said} to ${to}`
    case "equivocating":
    case "corrupt":
      return `sends ${said} to ${to} instead of ${Value.text(Value.of(truth))}`
  }
}
