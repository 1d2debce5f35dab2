// liar.ts
import { Adversary, SystemModel } from "synod/lab"
import { type Least, least, nodes, two } from "./least.js"

const liar = Adversary.protocol<Least>({ alphabet: [0], sends: 1, targets: nodes.slice(1) })

export default SystemModel.make({ ...two, faults: {}, protocol: (node) => node === "a" ? liar : least(2) })
