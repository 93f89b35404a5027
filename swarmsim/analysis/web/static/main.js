// @ts-check
// The entry point of an HTML report: opens the run whose data is embedded in the page.

import { CallPanel } from "./calls.js";
import { find } from "./dom.js";
import { Model } from "./model.js";
import { Page } from "./page.js";

const reportData = JSON.parse(find("data").textContent);
const reportPage = new Page(new Model(reportData));
reportPage.open(reportData.picture);
if (reportData.picture.calls) new CallPanel(reportPage, reportData.picture.calls);
