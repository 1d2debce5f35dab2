// Opens the data of released versions with the package of an application. Each reader in the folder `data` compares every
// value, writes more, and opens the data again.
import { build } from "esbuild"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { node } from "../support/processes.mjs"

/** Joins programs of the folder `data` into a file of the application. */
export const bundle = (application, file, programs) =>
  build({
    stdin: {
      contents: programs.map((name) => `import "./${name}.mjs"`).join("\n"),
      resolveDir: fileURLToPath(new URL("data", import.meta.url))
    },
    outfile: join(application, file),
    bundle: true,
    platform: "node",
    format: "esm",
    packages: "external",
    ignoreAnnotations: true,
    // the bundled helpers find the fixtures and the checkout from this place
    define: { "import.meta.url": JSON.stringify(new URL("../../test/released/support.ts", import.meta.url)) }
  })

/** Throws if a reader fails. */
export const openData = async (application, readers) => {
  await bundle(application, "readers.mjs", readers)
  const report = await node(["--test-reporter=tap", "readers.mjs"], application)
  const [, passed] = /^# pass ([1-9]\d*)$/m.exec(report) ?? []
  if (passed === undefined) throw new Error(`no data were opened:\n${report}`)
  const skipped = Array.from(report.matchAll(/ - (.*) # SKIP (.*)/g), ([, name, why]) => `SKIPPED ${name}: ${why}`)
  return [`${passed} stores opened`, ...skipped].join("\n")
}
