import { LogRefused } from "../../SharedLogError.js"

/** The refusal of a cluster that belongs to the application `owner`. `own` is the option of this node. */
export class OtherApplication extends LogRefused {
  constructor(engine: string, cluster: string, readonly owner: string, own: string | undefined) {
    const given = own === undefined ? "the option `application` is missing" : `this is ${JSON.stringify(own)}`
    const fact = `the cluster ${JSON.stringify(cluster)} belongs to the application ${JSON.stringify(owner)}`
    super({ engine, reason: "NameTaken", detail: `${fact}, and ${given}` })
  }
}
