/** The show as a Durable Object. The output gate holds each response until SQLite has synced the change. */
import type { Started } from "../../../harness/Suite.js"
import { startWorkerd } from "../peers.js"
import { buyer, overHttp } from "./seats.js"

const worker = `
export class Actor {
  constructor(state) {
    this.sql = state.storage.sql
    this.sql.exec("CREATE TABLE IF NOT EXISTS seats (number INTEGER PRIMARY KEY, buyer TEXT, price INTEGER)")
  }
  size() { return this.sql.exec("SELECT count(*) AS size FROM seats").one().size }
  fill(to) {
    for (let i = this.size(); i < to; i++) this.sql.exec("INSERT INTO seats VALUES (?, ?, ?)", i, "${buyer}", i)
    return this.size()
  }
  raise(number) {
    return this.sql.exec("UPDATE seats SET price = price + 1 WHERE number = ? RETURNING price", number).one().price
  }
  fetch(request) {
    const [, , , verb, number] = request.url.split("/")
    return new Response(String(this[verb](Number(number))))
  }
}
let id
export default { fetch: (request, env) => env.ACTOR.get(id ??= env.ACTOR.idFromName("hamlet")).fetch(request) }
`

export const start = async (rows: number): Promise<Started> => {
  const { port, stop } = await startWorkerd(worker)
  return overHttp(port, rows, stop)
}
