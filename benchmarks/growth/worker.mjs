// The process that measures the rows of one file, so that the runner can end a row that hangs.
import process from "node:process"
import { measure } from "./row.mjs"

const { rows } = await import(process.argv[2])

process.on("message", async ({ index, size }) => {
  process.send(await measure(rows[index], size).catch((error) => ({ error: String(error) })))
})
process.on("disconnect", () => process.exit())
process.send({})
