// Builds the manual as a site in build/site, with TypeDoc, and fails if one of its links leads nowhere.
// docs/README.md gives the pages their titles, groups and order. docs/reference/modules.md lists the modules of the reference.
// The lists of planted bugs and of theorems come from the catalogue.
// usage: node scripts/site.mjs
import { existsSync, readdirSync, readFileSync } from "node:fs"
import { dirname, join, relative } from "node:path"
import process from "node:process"
import { fileURLToPath } from "node:url"
import {
  Application,
  Comment,
  CommentTag,
  Converter,
  MinimalSourceFile,
  PageEvent,
  ReflectionKind,
  TSConfigReader
} from "typedoc"
import { catalogueLists } from "./catalogue-lists.mjs"
import { supportedModules } from "./modules.mjs"
import { sourceOf } from "./package/manifest.mjs"

const root = fileURLToPath(new URL("..", import.meta.url))
const out = join(root, "build", "site")
const index = join(root, "docs", "README.md")

/** Returns the pages that the tables of the index list. */
const listedPages = () =>
  readFileSync(index, "utf8").split(/^## /m).slice(1).flatMap((section) =>
    [...section.matchAll(/\[([^\]]+)\]\(([^)#]+)\) \|$/gm)].map(([, title, link]) => ({
      group: section.split("\n")[0],
      title,
      file: join(root, "docs", link)
    }))
  )

const listed = listedPages()
const pages = [{ group: listed[0].group, title: "Index by task", file: index }, ...listed]
const modules = supportedModules().map((module) => ({
  ...module,
  group: `API: ${module.group}`,
  file: join(root, "src", `${sourceOf(module.path)}.ts`)
}))

const lists = new Map(Object.entries(await catalogueLists()).map(([page, text]) => [join(root, "docs", page), text]))

const unlistedPages = () =>
  readdirSync(join(root, "docs"), { recursive: true }).filter((name) => name.endsWith(".md"))
    .filter((name) => !pages.some(({ file }) => file === join(root, "docs", name)))
    .map((name) => `docs/${name} is missing from the index, docs/README.md`)

const listsWithoutPage = () =>
  [...lists.keys()].filter((file) => !existsSync(file))
    .map((file) => `${relative(root, file)} does not exist, but scripts/catalogue-lists.mjs has a list for it`)

const importLine = ({ from, name, path }) =>
  from === undefined ? `import * as ${name} from "synod/${path}"` : `import { ${name} } from "${from}"`

/** Returns the docstring at the top of a file as Markdown. TypeDoc itself reads it only if it has the tag `@module`. */
const headerOf = (text) =>
  (/^\/\*\*([^]*?)\*\//.exec(text)?.[1] ?? "").replaceAll(/^ \* ?/gm, "").replaceAll(/^@(example|since).*\n/gm, "")
    .replaceAll(/(?<=\.\n)(?=[A-Z][a-z -]{3,15}: )/g, "\n") // "Guarantee:", "Model:" and the like begin a paragraph

/** Describes a module by its header. A supported module gets its group, and the name and the line that import it. */
const describeModule = (context, reflection) => {
  if (!reflection.kindOf(ReflectionKind.SomeModule)) return
  const { fileName, text } = context.getSymbolFromReflection(reflection).declarations[0]
  if (fileName === undefined) return // a namespace within a file
  const module = reflection.kindOf(ReflectionKind.Module) ? modules.find(({ file }) => file === fileName) : undefined
  const [summary, ...rest] = headerOf(text).split("\n\n")
  const markdown = [summary, ...module ? [`\`\`\`ts\n${importLine(module)}\n\`\`\``] : [], ...rest].join("\n\n")
  const source = new MinimalSourceFile(markdown, fileName)
  const { content } = context.converter.parseRawComment(source, context.project.files)
  reflection.comment = new Comment(content)
  if (module === undefined) return
  reflection.name = module.name
  reflection.comment.blockTags.push(new CommentTag("@category", [{ kind: "text", text: module.group }]))
}

/** Turns the name of a supported module, or of one of its exports, into a link to the reference. */
const linked = (project, part) => {
  const name = part.kind === "code" ? /^`([\w.]+)`$/.exec(part.text)?.[1] : undefined
  const [module, ...member] = name?.split(".") ?? []
  const found = project.children.find((child) => child.name === module)
  const target = member.length === 0 ? found : found?.getChildByName(member)
  return target === undefined ? part : { kind: "inline-tag", tag: "@linkcode", text: name, target }
}

/** Gives a page its title and group from the index. The two lists, of tasks and of modules, link to the reference. */
const describePage = (project, document) => {
  const { file, group, title } = pages.find(({ file }) => file === project.files.getReflectionPath(document))
  document.name = title
  document.frontmatter.category = group
  if (lists.has(file)) document.content.push({ kind: "text", text: `\n\n${lists.get(file)}` })
  if (file === index || file === join(root, "docs", "reference", "modules.md")) {
    document.content = document.content.map((part) => linked(project, part))
  }
}

/** Returns the links of the site whose file or anchor does not exist. */
const brokenLinks = () => {
  const files = readdirSync(out, { recursive: true }).filter((file) => file.endsWith(".html"))
  const texts = new Map(files.map((file) => [join(out, file), readFileSync(join(out, file), "utf8")]))
  return [...texts].flatMap(([file, html]) =>
    [...html.matchAll(/<(?:a|link|script|img) (?:[^>]* )?(?:href|src)="(?!https?:)([^"]*)"/g)].flatMap(([, link]) => {
      const [path, anchor] = link.split("#")
      const target = path === "" ? file : join(dirname(file), decodeURIComponent(path))
      const exists = anchor ? texts.get(target)?.includes(` id="${anchor}"`) : existsSync(target)
      return exists ? [] : [`${relative(root, file)}: the link ${link} leads nowhere`]
    })
  )
}

const app = await Application.bootstrap({
  name: "Synod",
  includeVersion: true,
  tsconfig: join(root, "config/tsconfig.src.json"),
  entryPoints: modules.map(({ file }) => file),
  readme: join(root, "README.md"),
  projectDocuments: pages.map(({ file }) => file),
  skipErrorChecking: true, // `npm run check` does that
  excludeInternal: true,
  excludeExternals: true,
  disableSources: true,
  sort: ["source-order"],
  sortEntryPoints: false,
  categorizeByGroup: false,
  categoryOrder: [...new Set([...pages, ...modules].map(({ group }) => group)), "*", "Other"],
  navigation: { includeCategories: true, includeGroups: false },
  headings: { readme: false, document: false },
  useFirstParagraphOfCommentAsSummary: true,
  customCss: join(root, "scripts", "site.css"),
  searchInComments: true,
  searchInDocuments: true,
  searchGroupBoosts: { Documents: 30, Modules: 2 }, // the search ranks long texts low
  highlightLanguages: ["js", "tsx", "typescript", "bash", "console", "diff", "json", "sql", "yaml"],
  ignoredHighlightLanguages: ["mermaid"],
  validation: { notExported: false },
  logLevel: "Warn"
}, [new TSConfigReader()])

app.converter.on(Converter.EVENT_CREATE_DECLARATION, describeModule)
app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
  for (const document of project.documents) describePage(project, document)
})
// a link to a heading of the README names only the folder, which a browser cannot open without a server
app.renderer.on(PageEvent.END, (page) => {
  page.contents = page.contents.replaceAll("href=\"../#", "href=\"../index.html#")
})

const project = await app.convert()
if (project === undefined) throw new Error("TypeDoc could not read the source, see above")
app.validate(project)
await app.generateDocs(project, out)

const problems = [...unlistedPages(), ...listsWithoutPage(), ...brokenLinks()]
for (const problem of problems) console.error(problem)
console.log(`${pages.length} pages and ${modules.length} modules: open ${join(out, "index.html")}`)
process.exitCode = problems.length > 0 || app.logger.hasErrors() || app.logger.hasWarnings() ? 1 : 0
