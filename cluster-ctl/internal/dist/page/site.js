// Points each product's button to the archive for the visitor's platform.
"use strict";

function detectSystem(agent) {
  // An iPad claims to be a Mac, but a Mac has no touch screen.
  if (/Macintosh/.test(agent) && navigator.maxTouchPoints > 1) return "ios";
  const systems = [
    [/Android/, "android"], [/iPhone|iPad/, "ios"], [/Windows/, "windows"], [/Macintosh/, "darwin"],
    [/FreeBSD/, "freebsd"], [/OpenBSD/, "openbsd"], [/NetBSD/, "netbsd"], [/Linux|CrOS/, "linux"],
  ];
  return systems.find(([pattern]) => pattern.test(agent))?.[1];
}

// Returns the processors whose programs the visitor can run, best first.
async function detectProcessors(system, agent) {
  // Chromium reports the real processor only in client hints.
  const hints = await navigator.userAgentData?.getHighEntropyValues(["architecture", "bitness"]).catch(() => null);
  const is32 = hints?.bitness === "32";
  let processor = { x86: is32 ? "386" : "amd64", arm: is32 ? "arm" : "arm64" }[hints?.architecture];
  // Every Mac's user agent says Intel, and most Macs are not.
  if (!processor && system === "darwin") processor = "arm64";
  const processors = [
    [/aarch64|arm64/i, "arm64"], [/armv\d/, "arm"], [/riscv64/, "riscv64"], [/ppc64le/, "ppc64le"],
    [/x86_64|x64|amd64|WOW64/, "amd64"], [/i[3-6]86|Windows/, "386"],
  ];
  processor ??= processors.find(([pattern]) => pattern.test(agent))?.[1];
  if (processor === "arm64" && (system === "darwin" || system === "windows")) return ["arm64", "amd64"];
  if (processor === "amd64" && system === "windows") return ["amd64", "386"];
  return [processor];
}

function offer(section, platforms) {
  const link = platforms.map((platform) => section.querySelector(`a[data-platform="${platform}"]`)).find(Boolean);
  const button = section.querySelector(".button");
  if (!link) {
    section.querySelector(".unavailable").hidden = !section.querySelector(".platforms");
    return;
  }
  link.classList.add("detected");
  button.setAttribute("href", link.getAttribute("href"));
  button.download = link.download;
  button.querySelector(".label").textContent = `Download for ${link.dataset.system}`;
  button.querySelector(".detail").textContent = `${link.textContent} · ${link.nextElementSibling.textContent}`;
}

(async () => {
  const system = detectSystem(navigator.userAgent);
  const platforms = (await detectProcessors(system, navigator.userAgent)).map((processor) => `${system}-${processor}`);
  for (const section of document.querySelectorAll("section[id]")) offer(section, platforms);
})();
