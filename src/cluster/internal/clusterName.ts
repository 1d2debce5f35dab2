/** How a schema of PostgreSQL records the name of its cluster: as the key of a row in the table `members`. */
import { shown, unwrapped } from "../../core/internal/settingText.js"
import { hash } from "../../protocols/placement/Placement.js"

export const clusterKeyPrefix = "#cluster/"

export const clusterKeyOf = (cluster: string): string =>
  `${clusterKeyPrefix}${encodeURIComponent(cluster.slice(0, 80).toWellFormed())}/${hash(cluster)}`

export const ofOtherCluster = (owner: string): string =>
  `the schema belongs to the nodes with SYNOD_CLUSTER=${shown(owner)}: ` +
  "use that name, or another SYNOD_POSTGRES_URL or SYNOD_POSTGRES_SCHEMA" +
  (unwrapped(owner) === owner ? "" : ". Only the option cluster in the code keeps quotes and blanks")
