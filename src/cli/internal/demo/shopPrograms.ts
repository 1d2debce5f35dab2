/** Compiles examples/shop of this package. Its programs import the installed Synod and Effect. */
import * as Effect from "effect/Effect"
import { cp, writeFile } from "node:fs/promises"
import { join } from "node:path"
import { reasonOf } from "../../../cluster/input/systemErrors.js"
import { BadInput } from "../../Errors.js"
import { exampleFile } from "../models/examples.js"
import { compile, loadEsbuild, run } from "../models/userModule.js"

export interface Shop {
  readonly url: string
  readonly provider: string
  readonly signal: AbortSignal
}

export interface Audit {
  readonly orders: number
  readonly paid: number
  readonly refunded: number
  readonly seatsSold: number
  readonly cents: number
  readonly problems: ReadonlyArray<string>
}

/** The exports of examples/shop/demo/customers.ts. */
export interface Customers {
  readonly visit: (shop: Shop, number: number, isRush: boolean) => Promise<unknown>
  readonly audit: (shop: Shop, visits: ReadonlyArray<unknown>) => Promise<Audit>
}

const source = (name: string) => exampleFile(`shop/${name}`)

const endWithParent = `if (!process.connected) process.exit(1); process.on("disconnect", () => process.exit(1));`

const compiled = (name: string) => compile(source(name), false)

const attempt = <A>(work: () => Promise<A>): Effect.Effect<A, BadInput> =>
  Effect.tryPromise({ try: work, catch: (error) => new BadInput({ message: `${source("")}: ${reasonOf(error)}` }) })

/** Writes server.mjs, provider.mjs and the page into a folder. It ends before that folder can be deleted. */
export const writePrograms = (folder: string): Effect.Effect<void, BadInput> =>
  Effect.uninterruptible(attempt(async () => {
    await writeFile(join(folder, "server.mjs"), endWithParent + await compiled("server.ts"))
    await writeFile(join(folder, "provider.mjs"), endWithParent + await compiled("demo/provider.ts"))
    await cp(source("public"), join(folder, "public"), { recursive: true })
    const { esbuild } = await loadEsbuild()
    const outfile = join(folder, "public", "page.js")
    await esbuild.build({ entryPoints: [source("page.ts")], outfile, bundle: true, format: "esm", logLevel: "silent" })
  }))

export const loadCustomers: Effect.Effect<Customers, BadInput> = attempt(async () =>
  // src cannot import the types of an example
  await run(await compiled("demo/customers.ts")) as unknown as Customers
)
